#include "tools/gateway/routes/file_writer.h"

#include "common/async/waiting.h"

namespace dfs::gateway {

FileWriter::FileWriter(Call& call, Input& input, OpenFile& file, uint64_t offset, uint64_t endMax)
    : services_(call.services),
      input_(input),
      file_(file),
      pace_(call.pace()),
      offset_(offset),
      endMax_(endMax) {}

Task<size_t> FileWriter::fill(kj::ArrayPtr<kj::byte> piece) {
  size_t filled = 0;
  for (size_t bytes = 1; bytes > 0 && filled < piece.size(); filled += bytes) {
    auto read = co_await attempt(input_.read(piece.slice(filled, piece.size())));
    break_ = kj::mv(read.failure);
    bytes = read.value.orDefault(0);
  }
  co_return filled;
}

Task<bool> FileWriter::step() {
  co_await leaveUnderWay(pace_.roomy() ? kPiecesUnderWay - 1 : 0);
  auto share = pace_.take(offset_, endMax_ - offset_ + 1);  // one more, to see the end
  auto piece = kj::heapArray<kj::byte>(share->bytes);
  auto bytes = co_await fill(piece);
  if (bytes > endMax_ - offset_) refuse(413, "the body is longer than was announced");
  if (bytes == 0) co_return false;
  bool more = bytes == piece.size();
  auto data = piece.slice(0, bytes).attach(kj::mv(piece), kj::mv(share));
  writes_.push_back(file_.write(offset_, kj::mv(data)).eagerlyEvaluate(nullptr));
  offset_ += bytes;
  services_.bytesReceived += bytes;
  pace_.moved(bytes);
  co_return more;
}

Task<void> FileWriter::leaveUnderWay(size_t writes) {
  for (; writes_.size() > writes; writes_.pop_front()) co_await must(kj::mv(writes_.front()));
}

Task<void> FileWriter::flush() {
  return leaveUnderWay(0);
}

void FileWriter::requireWhole() {
  KJ_IF_MAYBE(why, break_) kj::throwFatalException(kj::mv(*why));
}

}  // namespace dfs::gateway
