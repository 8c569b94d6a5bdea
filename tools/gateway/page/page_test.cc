#include "tools/gateway/page/page.h"

#include "tools/gateway/page/escape.h"

#include <gtest/gtest.h>

namespace dfs::page {
namespace {

bool has(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

TEST(Page, UrlsAreExactAndTextIsReadable) {
  EXPECT_EQ(escapeUrl("a b/%2F?#\xff~"), "a%20b%2F%252F%3F%23%FF~");
  EXPECT_EQ(escapeUrlPath("/a b/c"), "/a%20b/c");
  EXPECT_EQ(escapeHtml("<ä&\"'>\n\xff"), "&lt;ä&amp;&quot;&#39;&gt;\\x0a\\xff");
}

TEST(Page, NoStringBecomesMarkup) {
  std::string odd = "\"><blink>{}\xff";
  Context context{odd, "//" + odd, odd, true};
  std::vector<PastEntry> past = {{{odd}, odd, 1, odd}};
  auto json = R"({"health": {"state": "<blink>", "issues": [{"what": "`<blink>"}]},
                  "stores": [{"name": "<blink>"}], "sessions": [{"what": "<blink>"}]})";
  for (auto& text : {listingHead(context), listingRows(context, {{odd}}),
                     listingFoot(context, 1, odd), versions(context, past), deleted(context, past),
                     error(context, 404, odd), status(context, json)}) {
    EXPECT_TRUE(has(text, "&lt;blink&gt;")) << text;
    for (auto never : {"<blink", "\xff", "\"//"}) EXPECT_FALSE(has(text, never)) << text;
  }
}

TEST(Page, WhoMayNotWriteIsOfferedNoChange) {
  Context reader{"ann"};
  auto text = listingHead(reader) + listingRows(reader, {{"f"}}) + deleted(reader, {{{"f"}, "@1"}});
  EXPECT_FALSE(has(text, "data-do"));
  EXPECT_FALSE(has(text, "method=\"post\""));
}

TEST(Page, AListThatBrokeOffIsNotCalledEmpty) {
  EXPECT_TRUE(has(listingFoot({}, 0), "is empty"));
  EXPECT_FALSE(has(listingFoot({}, 0, "no answer"), "is empty"));
}

TEST(Page, AStatusOfAnotherShapeIsNotCalledHealthy) {
  for (auto json : {"", "[]", R"({"health": 1, "stores": {"a": 1}, "space": "x"})"}) {
    EXPECT_FALSE(has(status({}, json), "healthy"));
  }
}

TEST(Page, AssetsAreEmbedded) {
  EXPECT_EQ(asset("page.js").value().contentType, "text/javascript; charset=utf-8");
  EXPECT_NE(asset("page.js").value().etag, asset("page.css").value().etag);
  EXPECT_FALSE(asset("../page.h"));
}

}  // namespace
}  // namespace dfs::page
