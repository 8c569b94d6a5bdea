#include "tools/gateway/routes/file_output.h"

#include "common/async/waiting.h"

namespace dfs::gateway {

FileOutput::FileOutput(Call& call, OpenFile file, std::deque<Section> sections)
    : services_(call.services),
      pace_(call.pace()),
      file_(call.tree.vfs(), kj::mv(file)),
      left_(kj::mv(sections)) {}

Task<void> FileOutput::begin() {
  readAhead();
  if (ahead_.empty()) co_return;
  auto first = co_await kj::mv(ahead_.front());
  ahead_.front() = kj::mv(first);
}

kj::Promise<kj::Array<kj::byte>> FileOutput::next() {
  pace_.moved(lastBytes_);
  readAhead();
  if (ahead_.empty()) return kj::Array<kj::byte>();
  KJ_DEFER(ahead_.pop_front());
  return ahead_.front().then([this](kj::Array<kj::byte> bytes) {
    lastBytes_ = bytes.size();
    return bytes;
  });
}

void FileOutput::readAhead() {
  while (!left_.empty() && ahead_.size() < (pace_.roomy() ? kPiecesUnderWay : 1)) askNext();
}

void FileOutput::askNext() {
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

std::string rangeText(ByteRange range, uint64_t size) {
  return kj::str("bytes ", range.from, '-', range.end - 1, '/', size).cStr();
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

Task<void> retryIfChanged(Call& call, HeldInode inode,
                          kj::Function<kj::Promise<void>(HeldInode)> begin) {
  for (uint32_t tries = 1;; ++tries) {
    auto tried = co_await attempt(begin(inode));
    if (tried == nullptr) co_return;
    auto& failure = KJ_ASSERT_NONNULL(tried);
    auto refusal = refusalIn(failure);
    bool changed = refusal && refusal->status == refusalOf(kFileChanged).status;
    if (!changed || tries == kVersionTries) kj::throwFatalException(kj::mv(failure));
    inode = co_await must(call.tree.refreshed(inode));
  }
}

}  // namespace dfs::gateway
