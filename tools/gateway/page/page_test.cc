#include "tools/gateway/page/page.h"

#include "tools/gateway/page/account.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/page/load.h"
#include "tools/gateway/page/locks.h"
#include "tools/gateway/page/pager.h"
#include "tools/gateway/page/search.h"
#include "tools/gateway/page/settings.h"
#include "tools/gateway/page/traffic.h"

#include <fnmatch.h>
#include <gtest/gtest.h>

#include <random>

namespace dfs::page {
namespace {

bool has(const std::string& text, const char* part) {
  return text.find(part) != std::string::npos;
}

TEST(Page, NamePatternsMatchLikeFnmatch) {
  std::mt19937 random(1);
  auto word = [&random]() {
    std::string text(random() % 7, ' ');
    for (auto& c : text) c = "aAb.*"[random() % 5];
    return text;
  };
  for (int i = 0; i < 5000; ++i) {
    auto text = word(), name = word();
    auto glob = has(text, "*") ? text : "*" + text + "*";
    ASSERT_EQ(NamePattern(text).matches(name),
              fnmatch(glob.c_str(), name.c_str(), FNM_CASEFOLD) == 0)
        << text << " " << name;
  }
}

TEST(Page, UrlsAreExactAndTextIsReadable) {
  EXPECT_EQ(escapeUrl("a b/%2F?#\xff~"), "a%20b%2F%252F%3F%23%FF~");
  EXPECT_EQ(escapeUrlPath("/a b/c"), "/a%20b/c");
  EXPECT_EQ(escapeHtml("<ä&\"'>\n\xff"), "&lt;ä&amp;&quot;&#39;&gt;\\x0a\\xff");
}

TEST(Page, AnEditableNameComesBackExactly) {
  // Random sequences of pieces that are escapes, look like them, or combine to characters.
  const char* pieces[] = {"\\", "\\x", "x", "5c", "ff", "2d", "\n", "\xff", "\xee", "\xef", "\xbf"};
  std::mt19937 random(1);
  for (int i = 0; i < 20000; ++i) {
    std::string name;
    for (auto count = random() % 7; count > 0; --count)
      name += pieces[random() % std::size(pieces)];
    ASSERT_TRUE(isShownExactly(editable(name))) << escapeUrl(name);
    ASSERT_EQ(parseEditable(editable(name)), name);
  }
  EXPECT_EQ(editable("ü\\x2d\\xff\xff"), R"(ü\x2d\x5cxff\xff)");
}

TEST(Page, NoStringBecomesMarkup) {
  std::string odd = "\"><blink>{}\xff";
  Context context{odd, "//" + odd, odd, true, true};
  ListingPage middle{{.filter = odd}, {{odd}}, 1, 3, TreeUsage()};
  Context inSnapshot{.snapName = odd, .presentPath = "//" + odd};
  std::vector<PastEntry> past = {{{odd}, odd, 1, odd, "//" + odd}};
  Context admin{.path = "/" + odd, .writable = true, .userName = odd, .administers = true};
  LoadView load{LoadGrouping::PROGRAM, {{odd, 1, odd}}};
  LimitListing limits{{{{.uid = 1}}, {{.machine = odd}}}, {}};
  ListedLock lock{};
  lock.path = lock.host = odd;
  FolderSettings settings{.schedules = {{60, 1, odd}}};
  auto json = R"({"health": {"state": "<blink>", "issues": [{"what": "`<blink>"}]},
                  "stores": [{"name": "<blink>"}], "sessions": [{"what": "<blink>"}]})";
  for (auto& text : {listingHead(context, middle) + listingFoot(context, middle),
                     listingRow(context, {.name = odd, .owner = odd}), versions(context, past),
                     deleted(context, past), error(context, 404, odd), status(context, json, {}),
                     listingHead(inSnapshot, {}), quotas(context, {{odd}}, true),
                     snapshots(context, {{.name = odd, .removable = true}}, true), login(odd, odd),
                     tokens(admin, {{odd, odd, odd}}), createdToken(admin, odd),
                     quotas(admin, {{odd}}, false), folderSettings(admin, settings),
                     searchResult(context, {odd, {{odd}}}), fileLocks(admin, {lock}, {}, true),
                     loadAndLimits(admin, load, limits, [&odd](uint32_t) { return odd; })}) {
    EXPECT_TRUE(has(text, "&lt;blink&gt;")) << text;
    for (auto never : {"<blink", "\"&gt;", "\xff", "\"//"}) EXPECT_FALSE(has(text, never)) << text;
  }
}

TEST(Page, WhoMayNotWriteIsOfferedNoChange) {
  Context reader{"ann"};
  auto text =
      listingHead(reader, {}) + listingRow(reader, {"f"}) + deleted(reader, {{{"f"}, "@1"}});
  EXPECT_FALSE(has(text, "data-do"));
  EXPECT_FALSE(has(text, "?restore"));
  EXPECT_FALSE(has(text, "multipart"));
}

TEST(Page, HistoryIsOfferedOnlyToWhoHasIt) {
  for (bool history : {false, true}) {
    Context context{"ann", "/", "", true, history};
    auto text = listingHead(context, {}) + listingRow(context, {"f"}) + error(context, 404, "");
    for (auto way : {"?deleted", "?versions", "?snapshots", "travel"})
      EXPECT_EQ(has(text, way), history) << way;
  }
}

std::string cursor(uint64_t bytes, const char* name) {
  auto query = Paging{"bytes", false, false, Entry{name, Kind::FILE, bytes}}.query();
  return query.substr(query.rfind('=') + 1);
}

std::string pageAt(const std::map<std::string, std::string>& query) {
  Pager pager(Paging::parse(query).value(), 3);
  for (std::string name : {"a10", "B", "a9", "a09", "c", "b"})
    pager.add({name, Kind::FILE, name.size()});
  pager.add({"z", Kind::DIRECTORY});
  auto page = pager.finish();
  auto text = std::to_string(page.before) + ":";
  for (auto& entry : page.entries) text += " " + entry.name;
  return text;
}

TEST(Page, PagesFollowEachOtherInBothDirections) {
  EXPECT_EQ(pageAt({}), "0: z a09 a9");
  EXPECT_EQ(pageAt({{"after", cursor(0, "a9")}}), "3: a10 B b");
  EXPECT_EQ(pageAt({{"after", cursor(0, "been removed")}}), "6: c");
  EXPECT_EQ(pageAt({{"after", cursor(0, "c")}}), "7:");
  EXPECT_EQ(pageAt({{"before", ""}}), "4: B b c");
  EXPECT_EQ(pageAt({{"before", cursor(0, "B")}}), "1: a09 a9 a10");
  EXPECT_EQ(pageAt({{"sort", "bytes"}, {"order", "desc"}, {"after", cursor(3, "a10")}}),
            "2: a09 a9 c");
  for (auto key : {"sort", "order", "after", "before"}) EXPECT_FALSE(Paging::parse({{key, "f1"}}));
}

TEST(Page, AStatusOfAnotherShapeIsNotCalledHealthy) {
  for (auto json : {"", "[]", R"({"health": 1, "stores": {"a": 1}, "space": "x"})"}) {
    EXPECT_FALSE(has(status({}, json, {}), "healthy"));
  }
}

TEST(Page, AHealthyFollowerDoesNotSpeakForTheCluster) {
  auto text = status({}, R"({"health": {"state": "ok"}, "group": {"leader": "a"}})", {});
  EXPECT_FALSE(has(text, "healthy"));
  EXPECT_TRUE(has(text, "only a follower answers"));
}

TEST(Page, TheStatusShowsEachNameServerAndTheMargin) {
  auto text = status({}, R"({"health": {"state": "warn"}, "group": {"leader": "a", "tolerates": 0},
    "nameservers": [{"id": "a", "leading": true, "role": "voter", "state": "online"},
                    {"id": "b", "role": "voter", "state": "online", "lagEntries": 12},
                    {"id": "c", "role": "voter", "state": "unreachable", "silentMs": 7000}]})",
                     {});
  for (auto part : {"2 of 3", "tolerates no further failure", ">leader<", "12 entries behind",
                    "no reply for 7 s"}) {
    EXPECT_TRUE(has(text, part)) << part;
  }
}

TEST(Page, TheFilterIgnoresCaseAndStaysInLinks) {
  Paging paging{.filter = "är +"};
  EXPECT_TRUE(Pager(paging).matches("\xff BÄR + x"));
  EXPECT_FALSE(Pager(paging).matches("bar +"));
  EXPECT_TRUE(has(listingFoot({}, {paging, {{"f"}}, 0, 2}), "filter=%C3%A4r%20%2B&amp;after="));
}

TEST(Page, GraphsDoNotBridgeGaps) {
  Flow busy{4 << 20, 2, 6000};
  auto text = trafficGraphs({{600, busy}, {595}, {0, busy}}).markup();
  for (auto part : {"M3000 0h1L3005 200M3600 0h1", "M3000 50h1M3600 50h1", "4.0 MiB/s now", "3 ms"})
    EXPECT_TRUE(has(text, part)) << part << text;
  EXPECT_TRUE(has(text, "viewBox=\"3000 0 600 200\""));
  EXPECT_TRUE(has(trafficGraphs({{3600}}).markup(), "60 min ago"));
}

TEST(Page, AssetsAreEmbedded) {
  EXPECT_EQ(asset("page.js").value().contentType, "text/javascript; charset=utf-8");
  EXPECT_NE(asset("page.js").value().etag, asset("page.css").value().etag);
  EXPECT_FALSE(asset("../page.h"));
}

}  // namespace
}  // namespace dfs::page
