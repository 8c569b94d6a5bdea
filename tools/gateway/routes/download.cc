// GET and HEAD of a file. A body is of the version that its ETag names, or is cut off.

#include "common/async/waiting.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/state/secrets.h"

#include <fcntl.h>

#include <deque>

namespace dfs::gateway {
namespace {

struct Section {
  // Of a body: some text, then some bytes of the file.
  std::string text;
  ByteRange range;
};

class FileOutput final : public Output {
  // Reads ahead of the client as far as its pace allows.
 public:
  FileOutput(Call& call, OpenFile file, std::deque<Section> sections)
      : services_(call.services),
        pace_(call.pace()),
        file_(call.tree.vfs(), kj::mv(file)),
        left_(kj::mv(sections)) {}

  Task<void> begin() {
    // Waits for the first piece, while a failure can still become a status.
    readAhead();
    auto first = co_await kj::mv(ahead_.front());
    ahead_.front() = kj::mv(first);
  }

  kj::Promise<kj::Array<kj::byte>> next() override {
    pace_.moved(lastBytes_);
    readAhead();
    if (ahead_.empty()) return kj::Array<kj::byte>();
    KJ_DEFER(ahead_.pop_front());
    return ahead_.front().then([this](kj::Array<kj::byte> bytes) {
      lastBytes_ = bytes.size();
      return bytes;
    });
  }

 private:
  void readAhead() {
    while (!left_.empty() && ahead_.size() < (pace_.roomy() ? kPiecesUnderWay : 1)) askNext();
  }

  void askNext() {
    auto& [text, range] = left_.front();
    if (!text.empty()) ahead_.emplace_back(copyOf(std::exchange(text, "")));
    if (range.from == range.end) return left_.pop_front();
    auto share = pace_.take(range.from, range.end - range.from);
    auto read = must(file_.read(range.from, static_cast<uint32_t>(share->bytes)));
    range.from += share->bytes;
    auto count = [this, share = kj::mv(share)](kj::Array<kj::byte> bytes) mutable {
      services_.bytesSent += bytes.size();
      return bytes.attach(kj::mv(share));
    };
    ahead_.push_back(read.then(kj::mv(count)).eagerlyEvaluate(nullptr));
  }

  Services& services_;
  Pace pace_;
  VersionReader file_;
  std::deque<Section> left_;
  std::deque<kj::Promise<kj::Array<kj::byte>>> ahead_;
  size_t lastBytes_ = 0;
};

std::string rangeText(ByteRange range, uint64_t size) {
  return kj::str("bytes ", range.from, '-', range.end - 1, '/', size).cStr();
}

std::deque<Section> layOut(Response& response, const std::vector<ByteRange>& ranges,
                           const std::string& type, uint64_t size) {
  if (ranges.size() == 1) {
    response.add("Content-Type", type);
    if (response.status == 206) response.add("Content-Range", rangeText(ranges[0], size));
    return {{"", ranges[0]}};
  }
  auto boundary = randomHex(16);
  response.add("Content-Type", "multipart/byteranges; boundary=" + boundary);
  auto head = "\r\n--" + boundary + "\r\nContent-Type: " + type + "\r\nContent-Range: ";
  std::deque<Section> sections;
  for (auto range : ranges) sections.push_back({head + rangeText(range, size) + "\r\n\r\n", range});
  sections.push_back({"\r\n--" + boundary + "--\r\n", {0, 0}});
  return sections;
}

Response headOf(unsigned status, const Validators& current, const std::string& name,
                const std::string& type) {
  Response response(status);
  response.add("ETag", current.etag);
  response.add("Last-Modified", httpDate(current.modified));
  response.add("Accept-Ranges", "bytes");
  response.add("Content-Security-Policy", "sandbox");
  std::string how = mayRunScripts(type) ? "attachment" : "inline";
  response.add("Content-Disposition", how + "; filename*=UTF-8''" + page::escapeUrl(name));
  return response;
}

Response unsatisfiable(uint64_t size) {
  Response response(416, kTextType, "the range lies past the end of the file\n");
  response.add("Content-Range", "bytes */" + std::to_string(size));
  return response;
}

Task<void> giveBody(Response& response, kj::Own<FileOutput> output) {
  if (*response.length > kSmallPieceBytes) {
    co_await output->begin();
    response.stream = kj::mv(output);
    co_return;
  }
  // It goes out in one packet with the header.
  while (response.text.size() < *response.length) {
    auto piece = co_await output->next();
    response.text.append(piece.asChars().begin(), piece.size());
  }
}

Task<Response> getVersion(Call& call, HeldInode inode) {
  auto file = co_await must(call.tree.open(inode, O_RDONLY));
  auto attr = call.told(*inode);
  auto current = validatorsOf(attr);
  auto verdict = judge(call.request.fields, current, true);
  if (verdict == Verdict::FAILED) refuse(412, "the file has changed; fetch it without a condition");
  bool sends = verdict == Verdict::GO_ON && call.request.method == "GET";
  auto ranges = sends ? rangesOf(call.request.fields, current, attr.size) : std::nullopt;
  if (ranges && ranges->empty()) co_return unsatisfiable(attr.size);

  auto& name = call.target.names.back();
  auto type = call.services.types.of(name);
  auto response = headOf(ranges ? 206 : verdict == Verdict::GO_ON ? 200 : 304, current, name, type);
  auto sections =
      layOut(response, ranges.value_or(std::vector{ByteRange{0, attr.size}}), type, attr.size);
  response.length = 0;
  for (auto& [text, range] : sections) *response.length += text.size() + range.end - range.from;
  auto output = kj::heap<FileOutput>(call, kj::mv(file), kj::mv(sections));
  if (sends) {
    co_await giveBody(response, kj::mv(output));
  } else {
    response.stream = kj::mv(output);
  }
  co_return response;
}

}  // namespace

Task<Response> getFile(Call& call, HeldInode inode) {
  // Until the header is sent, a file that has changed can be read anew.
  for (uint32_t tries = 1;; ++tries) {
    auto tried = co_await attempt<Response>(getVersion(call, inode));
    KJ_IF_MAYBE(response, tried.value) co_return kj::mv(*response);
    auto& failure = KJ_ASSERT_NONNULL(tried.failure);
    auto refusal = refusalIn(failure);
    bool changed = refusal && refusal->status == refusalOf(kFileChanged).status;
    if (!changed || tries == kVersionTries) kj::throwFatalException(kj::mv(failure));
    inode = co_await must(call.tree.refreshed(inode));
  }
}

}  // namespace dfs::gateway
