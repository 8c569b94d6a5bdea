#pragma once
// One side of a mirror's connection: messages in both directions, heartbeats, and the limit on
// bandwidth.
//
// Thread: the loop's.
// Owner: the command. The object outlives its promises, and the streams outlive it.
// A broken connection shows only in receive(), which also has the other side's reason.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "tools/mirror/messages.h"

namespace dfs {

class MirrorChannel {
 public:
  using EndReason = kj::Function<kj::Promise<std::string>()>;
  MirrorChannel(
      Clock& clock, kj::AsyncInputStream& input, kj::AsyncOutputStream& output,
      EndReason endReason = []() -> kj::Promise<std::string> { return std::string(); });
  // `endReason` returns why the input has ended, if that is known.

  KJ_DISALLOW_COPY(MirrorChannel);

  void limit(uint64_t bytesPerSec) { bytesPerSec_ = bytesPerSec; }
  // Limits the bytes that this side sends. Zero means no limit.

  Task<void> send(schema::MirrorMessage::Reader message);
  // Copies the message at once. Resolves when there is room for more.

  void sendFailure(const kj::Exception& failure);
  kj::Promise<void> close();  // Resolves when all is written, or the other side is gone.

  Task<kj::Own<IncomingMirrorMessage>> receive();
  // Throws the failure that the other side has sent, if any. Throws (unreachable) at the end of the
  // input, and (timeout) after a minute in which neither a message nor 4 KiB of one have arrived.
  // Also throws the errors of MirrorDecoder. REQUIRES: one call at a time.

  Task<kj::Own<IncomingMirrorMessage>> expect(schema::MirrorMessage::Which wanted);

  uint64_t bytesReceived() const { return bytesReceived_; }

 private:
  Task<void> flush();
  Task<void> discardInput();
  Task<void> writeForever();
  Task<void> writePaced(std::string bytes);
  Task<void> readSome(kj::TimePoint deadline);

  Clock& clock_;
  kj::AsyncInputStream& input_;
  kj::AsyncOutputStream& output_;
  EndReason endReason_;

  MirrorDecoder decoder_;
  kj::Array<kj::byte> readBuffer_;
  uint64_t bytesReceived_ = 0;

  MirrorEncoder encoder_;
  std::string queued_{kMirrorGreeting};
  bool isWriting_ = false, isBroken_ = false;
  uint64_t bytesPerSec_ = 0;
  uint64_t paidUntilUs_ = 0;  // The time at which the limit allows all bytes sent so far.
  Signal queueChanged_;
  kj::Promise<void> writer_;
};

}  // namespace dfs
