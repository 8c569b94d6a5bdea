#include "tools/mirror/channel.h"

#include "common/base/limits.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/wire_forms.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kHeartbeatMs = 5'000;
constexpr uint64_t kPeerSilenceMs = 60'000;
constexpr uint64_t kProgressBytesMin = 4096;
constexpr size_t kQueuedBytesMax = 1U << 20;
constexpr size_t kReadBufferBytes = 256U << 10;
constexpr uint64_t kSlicesPerSec = 20;  // under a limit

[[noreturn]] void failAsPeer(schema::MirrorMessage::Failure::Reader failure) {
  int code = failure.getExitCode();
  if (code < kExitNotFound || code > kExitTimeout) code = kExitFailed;
  failCommand(code, "the source: " + textOf(failure.getText()).substr(0, kMirrorTextBytesMax));
}

}  // namespace

MirrorChannel::MirrorChannel(Clock& clock, kj::AsyncInputStream& input,
                             kj::AsyncOutputStream& output, EndReason endReason)
    : clock_(clock),
      input_(input),
      output_(output),
      endReason_(kj::mv(endReason)),
      readBuffer_(kj::heapArray<kj::byte>(kReadBufferBytes)),
      writer_(writeForever()) {}

// --- sending ---

Task<void> MirrorChannel::send(schema::MirrorMessage::Reader message) {
  if (isBroken_) co_return;
  encoder_.append(message, queued_);
  queueChanged_.wake();
  while (queued_.size() > kQueuedBytesMax) co_await queueChanged_.next();
}

Task<void> MirrorChannel::flush() {
  while (isWriting_ || !queued_.empty()) co_await queueChanged_.next();
}

void MirrorChannel::sendFailure(const kj::Exception& failure) {
  if (isBroken_) return;
  OutgoingMirrorMessage message;
  auto told = message.root().initFailure();
  told.setExitCode(exitCodeOf(failure));
  told.setText(dataOf(sentenceOfFailure(failure).substr(0, kMirrorTextBytesMax)));
  encoder_.append(message.root(), queued_);
  queueChanged_.wake();
}

Task<void> MirrorChannel::discardInput() {
  for (;;) co_await receive();
}

kj::Promise<void> MirrorChannel::close() {
  auto gone = kj::Promise<void>(discardInput()).catch_([](kj::Exception&&) {});
  return gone.exclusiveJoin(flush());
}

Task<void> MirrorChannel::writeForever() {
  while (!isBroken_) {
    if (queued_.empty()) {
      auto idle = clock_.sleep(kHeartbeatMs);
      co_await idle.exclusiveJoin(queueChanged_.next());
    }
    if (queued_.empty()) encoder_.append(OutgoingMirrorMessage().root(), queued_);  // a heartbeat
    isWriting_ = true;
    queueChanged_.wake();
    auto failure = co_await attempt(kj::Promise<void>(writePaced(std::exchange(queued_, {}))));
    isWriting_ = false;
    isBroken_ = failure != nullptr;
    if (isBroken_) queued_.clear();
    queueChanged_.wake();
  }
}

Task<void> MirrorChannel::writePaced(std::string bytes) {
  for (size_t at = 0; at < bytes.size();) {
    auto slice = bytes.size() - at;
    if (bytesPerSec_ != 0) {
      slice = std::min<size_t>(slice, bytesPerSec_ / kSlicesPerSec + 1);
      auto nowUs = clock_.bootMs() * 1000;
      // A pause earns no more than one slice.
      paidUntilUs_ = std::max(paidUntilUs_, nowUs - std::min(nowUs, 1'000'000 / kSlicesPerSec));
      paidUntilUs_ += slice * 1'000'000 / bytesPerSec_;
      if (paidUntilUs_ > nowUs)
        co_await clock_.timer().afterDelay((paidUntilUs_ - nowUs) * kj::MICROSECONDS);
    }
    co_await output_.write(bytes.data() + at, slice);
    at += slice;
  }
}

// --- receiving ---

Task<void> MirrorChannel::readSome(kj::TimePoint deadline) {
  auto silence = clock_.timer().atTime(deadline).then(
      []() -> size_t { failCommand(kExitTimeout, "the other side has been silent for a minute"); });
  auto reading =
      kj::evalNow([this]() { return input_.tryRead(readBuffer_.begin(), 1, readBuffer_.size()); });
  auto orEnd = reading.catch_([](kj::Exception&&) -> size_t { return 0; });
  auto bytes = co_await orEnd.exclusiveJoin(kj::mv(silence));
  if (bytes == 0) {
    auto reason = co_await endReason_();
    failCommand(kExitUnreachable,
                "the connection has ended" + (reason.empty() ? "" : ": " + reason));
  }
  bytesReceived_ += bytes;
  decoder_.feed(readBuffer_.slice(0, bytes));
}

Task<kj::Own<IncomingMirrorMessage>> MirrorChannel::receive() {
  // A few bytes are no sign of life: after a damaged length, heartbeats would pass for data.
  auto heardAt = clock_.timer().now();
  auto heardBytes = bytesReceived_;
  for (;;) {
    auto message = decoder_.next();
    if (message.get() != nullptr || bytesReceived_ - heardBytes >= kProgressBytesMin) {
      heardAt = clock_.timer().now();
      heardBytes = bytesReceived_;
    }
    if (message.get() == nullptr) {
      co_await readSome(heardAt + kPeerSilenceMs * kj::MILLISECONDS);
    } else if (message->root().isFailure()) {
      failAsPeer(message->root().getFailure());
    } else if (!message->root().isHeartbeat()) {
      co_return kj::mv(message);
    }
  }
}

Task<kj::Own<IncomingMirrorMessage>> MirrorChannel::expect(schema::MirrorMessage::Which wanted) {
  auto message = co_await receive();
  if (message->root().which() != wanted) failMalformed("a message is out of order");
  co_return kj::mv(message);
}

}  // namespace dfs
