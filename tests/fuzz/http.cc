// What the gateway parses of a request after libmicrohttpd has split it. An input is a letter that
// chooses the grammar, and then the text.

#include "common/text/time_text.h"
#include "tests/fuzz/fuzzing.h"
#include "tools/gateway/http/conditions.h"
#include "tools/gateway/http/multipart.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/http/target.h"
#include "tools/gateway/http/xml.h"
#include "tools/gateway/page/pager.h"

namespace dfs::fuzz {
namespace {

using namespace gateway;

constexpr size_t kHeadBytesMax = 32 << 10;  // the gateway refuses a longer header
constexpr size_t kBodyBytesMax = 160 << 10;
constexpr size_t kReadsMax = 256;  // of one body: a long one byte by byte would take all the time

bool accepts(kj::FunctionParam<void()> work) {
  KJ_IF_MAYBE(e, failureOf(kj::mv(work))) {
    auto refusal = refusalIn(*e);
    verify(refusal && refusal->status / 100 == 4, "a bad request gets a status of 4xx");
    return false;
  }
  return true;
}

void fuzzUrl(std::string_view url) {
  accepts([&]() { isOnHost(url, "host:80"); });
  Target target;
  if (!accepts([&]() { target = parseTarget(url); })) return;
  for (auto& name : target.names) {
    verify(!name.empty() && name != "." && name != ".." && name.find('/') == name.npos &&
               name.find('\0') == name.npos,
           "no name leaves its directory");
  }
  auto again = parseTarget(urlOf(target.names, target.endsInSlash) + "?" + queryText(target.query));
  verify(again.names == target.names && again.query == target.query, "a URL survives a round trip");
  if (auto paging = page::Paging::parse(target.query)) {
    verify(page::Paging::parse(parseQuery(paging->query())).has_value(), "a page's link is valid");
  }
}

void fuzzValue(std::string_view value) {
  itemsOf(value);
  mainValueOf(value);
  parameterOf(value, "filename");
  parseBase64(value);
  isFieldName(value);
  parseTimeOrAge(value, Time{1'769'860'800, 0});
  if (auto number = parseNumber(value)) {
    verify(value.ends_with(std::to_string(*number)), "a number is its digits");
  }
  if (auto date = parseHttpDate(value); date && *date >= 0 && *date <= kEndOf9999) {
    verify(parseHttpDate(httpDate(*date)) == date, "a date survives a round trip");
  }
  if (auto time = parseTime(value)) {
    verify(parseTime(exactTime(*time)) == time, "a time survives a round trip");
  }
}

void fuzzConditions(std::string_view lines) {
  auto size = parseNumber(takeUntil(lines, '\n')).value_or(0);
  Fields fields;
  while (!lines.empty()) {
    auto value = takeUntil(lines, '\n');
    auto name = takeUntil(value, ':');
    fields.add(name, value);
  }
  Validators current{"\"a\"", 784'111'777};
  judge(fields, current, true);
  verify(judge(fields, current, false) != Verdict::NOT_MODIFIED, "only a read gets 304");
  judge(fields, std::nullopt, false);
  uint64_t left = size;
  for (auto range : rangesOf(fields, current, size).value_or(std::vector<ByteRange>())) {
    verify(range.from < range.end && range.end <= size, "a range lies within the file");
    verify(range.end - range.from <= left, "the ranges together are no longer than the file");
    left -= range.end - range.from;
  }
}

void fuzzIf(std::string_view value) {
  accepts([&]() {
    for (auto& list : parseIf(value)) verify(!list.terms.empty(), "no list of If is empty");
  });
}

void fuzzXml(std::string_view document) {
  auto root = parseXml(document);
  if (!root) return;
  auto xml = xmlOf(*root);
  auto again = parseXml(xml);
  verify(again ? xmlOf(*again) == xml : xml.size() > kXmlBytesMax, "XML survives a round trip");
}

class SteppedInput final : public Input {
 public:
  SteppedInput(std::string_view bytes, size_t step)
      : left_(bytes), step_(step + bytes.size() / kReadsMax) {}

  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override {
    verify(into.size() > 0, "a read has room");
    auto bytes = left_.copy(into.asChars().begin(), kj::min(step_, into.size()));
    left_.remove_prefix(bytes);
    return bytes;
  }

 private:
  std::string_view left_;
  const size_t step_;
};

using Files = std::vector<std::pair<std::string, std::string>>;

std::optional<Files> filesIn(std::string_view type, std::string_view body, size_t step,
                             kj::WaitScope& scope) {
  Files files;
  bool accepted = accepts([&]() {
    SteppedInput input(body, step);
    Multipart form(input, type);
    auto piece = kj::heapArray<kj::byte>(step + body.size() / kReadsMax);
    while (auto name = form.nextFile().wait(scope)) {
      auto& contents = files.emplace_back(*name, "").second;
      while (auto bytes = form.read(piece).wait(scope)) contents += asText(piece.slice(0, bytes));
    }
  });
  return accepted ? std::optional(files) : std::nullopt;
}

void fuzzForm(std::string_view text, kj::WaitScope& scope) {
  size_t step = takeByte(text) + 1;
  auto type = takeUntil(text, '\n');
  auto atOnce = filesIn(type, text, text.size() + 1, scope);
  auto inSteps = filesIn(type, text, step, scope);
  // Only the files are compared: what follows the last boundary is judged as far as it has arrived.
  verify(!atOnce || !inSteps || atOnce == inSteps, "a form has the same files however it arrives");
}

void fuzzUpload(std::string_view text, kj::WaitScope& scope) {
  size_t step = takeByte(text) + 1;
  std::string contents(text);
  if (contents.find("\r\n--cut") != contents.npos) return;
  auto body =
      "--cut\r\nContent-Disposition: form-data; filename=a\r\n\r\n" + contents + "\r\n--cut--";
  verify(filesIn("multipart/form-data; boundary=cut", body, step, scope) == Files{{"a", contents}},
         "a file arrives as it was sent");
}

void runHttp(std::string_view input, kj::WaitScope& scope) {
  auto grammar = takeByte(input);
  auto body = stretched(input, kBodyBytesMax);
  // A copy of the exact size, so that ASan sees a read past its end.
  auto copy = kj::heapArray(body.data(), kj::min(body.size(), kHeadBytesMax));
  std::string_view head(copy.begin(), copy.size());
  if (grammar == 'u') fuzzUrl(head);
  if (grammar == 'v') fuzzValue(head);
  if (grammar == 'c') fuzzConditions(head);
  if (grammar == 'i') fuzzIf(head);
  if (grammar == 'x') fuzzXml(body);
  if (grammar == 'f') fuzzForm(body, scope);
  if (grammar == 'p') fuzzUpload(body, scope);
}

Seeds httpSeeds(kj::WaitScope&) {
  std::string date = "Sun, 06 Nov 1994 08:49:37 GMT";
  std::string form = "f\3multipart/form-data; boundary=\"cut\"\n--cut\r\n";
  return {
      "uhttps://user@[::1]:80/a%20b//c/?at=1+01%3A00&restore",
      "u/.../..a/.b./%2e%2e%2e/%2d%01/\xff\x0fn",
      "u/a/?sort=bytes&order=desc&after=f12/6162&before=d0/61",
      "v" + date,
      "vSunday, 06-Nov-94 08:49:37 GMT",
      "vSun Nov  6 08:49:37 1994",
      "v2026-01-31T12:00:30.25+01:00",
      "v@1769860800.5",
      "v1h30m ago",
      "v9223372036854775807",
      "vdXNlcjpzZWNyZXQ=",
      R"(vform-data; name="a,b"; filename="c;d")",
      "c10\nRange: bytes=0-0, 8-, -3\nIf-Range: \"a\"\nIf-Match: \"b\", *\nIf-None-Match: W/\"a\"",
      "c9223372036854775807\nRange: bytes=5-\nIf-Range: " + date + "\nIf-Modified-Since: " + date +
          "\nIf-Unmodified-Since: " + date,
      R"(i</a> (<urn:uuid:1> ["e"]) (Not <DAV:no-lock>))",
      R"(x<?xml version="1.0"?><p:a xmlns:p="DAV:" xml:lang="en" p:k="&#10;">1&lt;<b xmlns="u"/><![CDATA[2]]></p:a>)",
      "x<!DOCTYPE a [<!ENTITY e \"x\">]><a>&e;</a>",
      "x<a xmlns=\"\xff\xb0u\"><b/><b/><b/><b><b><b><b/></b></b></b></a>",
      form + "Content-Disposition: form-data; name=note\r\n\r\ntext\r\n--cut \r\n" +
          "Content-Disposition: form-data; filename=\"a%22%0D%0A\"\r\n\r\n--cu\r\n\r\n--cut--\r\n",
      form + "Long: \xff\xffx\xff\x20x\r\n\r\n\r\n--cut--",
      "p\1text\r\n--cu\r\n-",
      "p\x7f\xff\xffx\xff\x15y\r\n--cu",
  };
}

}  // namespace

const FuzzTarget kHttp{"http", runHttp, httpSeeds};

}  // namespace dfs::fuzz
