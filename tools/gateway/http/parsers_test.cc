
#include "tools/gateway/http/conditions.h"
#include "tools/gateway/http/media_types.h"
#include "tools/gateway/http/multipart.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/http/target.h"
#include "tools/gateway/http/xml.h"

#include <gtest/gtest.h>

namespace dfs::gateway {
namespace {

using Pairs = std::vector<std::pair<std::string, std::string>>;

unsigned refusedWith(const std::function<void()>& work) {
  KJ_IF_MAYBE(e, kj::runCatchingExceptions(work)) return refusalIn(*e).value().status;
  return 0;
}

Fields fieldsOf(const Pairs& pairs) {
  Fields fields;
  for (auto& [name, value] : pairs) fields.add(name, value);
  return fields;
}

TEST(HttpTarget, DecodesEachPartOnce) {
  auto target = parseTarget("HTTP://host:1//a%252F/b+%ff/?at=1+01%3A00&restore");
  EXPECT_EQ(target.names, (Names{"a%2F", "b+\xff"}));
  EXPECT_TRUE(target.endsInSlash);
  EXPECT_EQ(target.query, (Query{{"at", "1+01:00"}, {"restore", ""}}));
  EXPECT_TRUE(parseTarget("https://host").names.empty());
}

TEST(HttpTarget, RefusesWhatIsNoName) {
  for (auto url : {"", "a", "ftp://h/a", "/..", "/a/./b", "/%2e%2E", "/a%2fb", "/%00", "/%", "/%1",
                   "/%xy", "/a#b"}) {
    EXPECT_EQ(refusedWith([&]() { parseTarget(url); }), 400u) << url;
  }
  EXPECT_EQ(refusedWith([]() { parseTarget("/" + std::string(256, 'x')); }), 414u);
}

TEST(HttpTarget, EveryByteComesBack) {
  std::string name;
  for (int byte = 1; byte < 256; ++byte) name += static_cast<char>(byte == '/' ? 'x' : byte);
  EXPECT_EQ(parseTarget(urlOf({name}, false)).names, Names{name});
  EXPECT_EQ(parseQuery(queryText({{name, name}})), (Query{{name, name}}));
}

TEST(HttpFields, ReadsNumbersDatesAndParameters) {
  EXPECT_EQ(parseNumber("9223372036854775807"), uint64_t(INT64_MAX));
  for (auto text : {"", "-1", "+1", "1 ", "0x1", "9223372036854775808"})
    EXPECT_FALSE(parseNumber(text)) << text;
  for (auto text : {"Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
                    "Sun Nov  6 08:49:37 1994"}) {
    EXPECT_EQ(parseHttpDate(text), 784111777) << text;
  }
  EXPECT_FALSE(parseHttpDate("yesterday"));
  EXPECT_EQ(httpDate(INT64_MAX), "Fri, 31 Dec 9999 23:59:59 GMT");
  EXPECT_EQ(parameterOf(R"(x; name="; filename=no"; FileName="a;b\")", "filename"), "a;b\\");
}

TEST(HttpConditions, TagsComeBeforeDates) {
  Validators now{"\"a\"", 100};
  auto of = [&now](const Pairs& pairs) { return judge(fieldsOf(pairs), now, true); };
  EXPECT_EQ(of({{"If-Match", "\"b\", \"a\""}, {"If-Unmodified-Since", httpDate(1)}}),
            Verdict::GO_ON);
  EXPECT_EQ(of({{"If-Match", "W/\"a\""}}), Verdict::FAILED);
  EXPECT_EQ(of({{"If-Unmodified-Since", httpDate(99)}}), Verdict::FAILED);
  EXPECT_EQ(of({{"If-None-Match", "W/\"a\""}}), Verdict::NOT_MODIFIED);
  EXPECT_EQ(of({{"If-None-Match", "\"b\""}, {"If-Modified-Since", httpDate(100)}}), Verdict::GO_ON);
  EXPECT_EQ(of({{"If-Modified-Since", httpDate(100)}}), Verdict::NOT_MODIFIED);
  EXPECT_EQ(judge(fieldsOf({{"If-Match", "*"}}), {}, false), Verdict::FAILED);
  EXPECT_EQ(judge(fieldsOf({{"If-None-Match", "*"}}), now, false), Verdict::FAILED);
}

TEST(HttpConditions, RangesStayWithinTheFile) {
  using Ranges = std::vector<ByteRange>;
  auto of = [](const char* text) { return rangesOf(fieldsOf({{"Range", text}}), {"", 0}, 10); };
  EXPECT_EQ(of("bytes=0-0, 8-, -3, 10-"), (Ranges{{0, 1}, {8, 10}, {7, 10}}));
  EXPECT_EQ(of("bytes=5-9223372036854775807"), (Ranges{{5, 10}}));
  EXPECT_EQ(of("bytes=-99"), (Ranges{{0, 10}}));
  EXPECT_EQ(of("bytes=-0,10-11"), Ranges());
  for (auto text : {"bytes=", "bytes=-", "bytes=5", "bytes=2-1", "lines=1-2", "bytes=0-,0-"})
    EXPECT_FALSE(of(text)) << text;
}

TEST(HttpConditions, ReadsTheIfOfWebDav) {
  auto lists = parseIf(R"x(</a(1)> (<urn:x> ["e"]) (Not<DAV:no-lock>))x");
  ASSERT_EQ(lists.size(), 2u);
  EXPECT_EQ(lists[1].url, "/a(1)");
  EXPECT_EQ(lists[0].terms.at(1).value, "\"e\"");
  EXPECT_TRUE(lists[0].terms[1].isEtag && lists[1].terms.at(0).negated);
  for (auto text : {"(", "()", "</a>", "(<a>", "(<a)", "(Not)", "(<a>) x"}) {
    EXPECT_EQ(refusedWith([&]() { parseIf(text); }), 400u) << text;
  }
  std::string many = "</a>";
  for (int i = 0; i < 128; ++i) many += "(<a>)";
  EXPECT_EQ(parseIf(many).size(), 128u);
  EXPECT_EQ(refusedWith([&]() { parseIf(many + "(<a>)"); }), 400u);
}

struct Trickle final : Input {
  std::string_view left;
  size_t step = 0;
  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override {
    auto bytes = left.copy(into.asChars().begin(), std::min(step, into.size()));
    left.remove_prefix(bytes);
    return bytes;
  }
};

Pairs filesOf(std::string_view body, size_t step) {
  kj::EventLoop loop;
  kj::WaitScope scope(loop);
  Trickle input;
  input.left = body;
  input.step = step;
  Multipart form(input, "multipart/form-data; boundary=\"cut\"");
  Pairs files;
  while (auto name = form.nextFile().wait(scope)) {
    auto& text = files.emplace_back(*name, "").second;
    kj::byte piece[5];
    while (auto bytes = form.read(kj::arrayPtr(piece, sizeof piece)).wait(scope))
      text.append(piece, piece + bytes);
  }
  return files;
}

constexpr std::string_view kForm =
    "--cut\r\nContent-Disposition: form-data; name=note\r\n\r\ntext\r\n"
    "--cut \r\ncontent-disposition: form-data; filename=\"a%22%2F\"\r\n\r\n--cut\r\n--cu\r\n\r\n"
    "--cut\r\nContent-Disposition: form-data; filename=b\r\nA: b\r\n\r\n\r\n--cut--";

TEST(HttpMultipart, GivesTheSameFilesHoweverTheyArrive) {
  for (size_t step = 1; step <= kForm.size(); ++step) {
    EXPECT_EQ(filesOf(kForm, step), (Pairs{{"a\"%2F", "--cut\r\n--cu\r\n"}, {"b", ""}})) << step;
  }
}

TEST(HttpMultipart, NoticesEveryCutAndEndlessHeaders) {
  for (size_t size = 0; size < kForm.size(); ++size) {
    EXPECT_EQ(refusedWith([&]() { filesOf(kForm.substr(0, size), 7); }), 400u) << size;
  }
  EXPECT_EQ(refusedWith([]() { filesOf("--cut\r\n" + std::string(99999, 'x'), 9999); }), 400u);
}

TEST(HttpXml, KeepsNamespacesAttributesAndMixedText) {
  auto xml = xmlOf(parseXml("<p:a xmlns:p='u' xml:lang='en' p:k='\"'>1&lt;<b/>2</p:a>").value());
  EXPECT_EQ(xml,
            R"(<a xmlns="u" xml:lang="en" xmlns:a1="u" a1:k="&#34;">1&#60;<b xmlns=""/>2</a>)");
  EXPECT_EQ(xmlOf(parseXml(xml).value()), xml);
}

TEST(HttpXml, RefusesWhatIsBrokenOrSwells) {
  std::string open, close, wide = "<a xmlns='" + std::string(30000, 'u') + "'>";
  for (int i = 0; i < 33; ++i) {
    open += "<a>";
    close += "</a>";
    wide += "<b/>";
  }
  for (auto& xml : Names{"", "<a>", "<p:a/>", "<!DOCTYPE a><a/>", open + close, wide + "</a>"}) {
    EXPECT_FALSE(parseXml(xml)) << xml.substr(0, 40);
  }
}

TEST(HttpMediaTypes, GoByTheLastEnding) {
  MediaTypes types("# a/b no\napplication/x-own\town two\n");
  EXPECT_EQ(types.of("a.txt.TWO"), "application/x-own");
  EXPECT_EQ(types.of("a.no"), "application/octet-stream");
  EXPECT_TRUE(mayRunScripts(types.of("a.svg")) && mayRunScripts(types.of("a.htm")));
}

}  // namespace

}  // namespace dfs::gateway
