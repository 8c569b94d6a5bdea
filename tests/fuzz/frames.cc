// The frames under every RPC connection. An input is a mode, the size of a read, and then either the
// bytes on the wire, or messages that the real writer frames, so that their checksums are valid.

#include "common/base/limits.h"
#include "common/net/wire.h"
#include "tests/fuzz/fuzzing.h"

#include <capnp/any.h>

#include <cstring>

namespace dfs::fuzz {
namespace {

enum class FrameMode : char { RAW, WRITTEN, DAMAGED, LIMITED, COUNT };

constexpr size_t kWordBytes = sizeof(capnp::word);
constexpr size_t kMessagesMax = 12;
constexpr size_t kMessageBytesMax = 96 << 10;  // beyond the sizes at which buffers are handled anew

using Message = std::vector<std::string>;  // its segments

class MemoryStream final : public kj::AsyncIoStream {
 public:
  MemoryStream(std::string& wire, size_t step) : wire_(wire), step_(step) {}

  kj::Promise<size_t> tryRead(void* into, size_t least, size_t most) override {
    auto bytes = wire_.copy(static_cast<char*>(into), kj::min(kj::max(least, step_), most), at_);
    at_ += bytes;
    return bytes;
  }
  kj::Promise<void> write(const void* bytes, size_t size) override {
    wire_.append(static_cast<const char*>(bytes), size);
    return kj::READY_NOW;
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    for (auto piece : pieces) wire_ += asText(piece);
    return kj::READY_NOW;
  }
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }
  void shutdownWrite() override {}

 private:
  std::string& wire_;
  const size_t step_;
  size_t at_ = 0;
};

std::vector<Message> messagesIn(std::string_view input) {
  std::vector<Message> messages;
  while (!input.empty() && messages.size() < kMessagesMax) {
    size_t room = kMessageBytesMax;
    for (auto& segment : messages.emplace_back(takeByte(input) % kFrameSegmentsMax + 1)) {
      segment = stretched(takeCounted(input), room);
      segment.resize(segment.size() / kWordBytes * kWordBytes);
      room -= segment.size();
    }
  }
  return messages;
}

std::string framed(const std::vector<Message>& messages, kj::WaitScope& scope) {
  std::string wire;
  auto stream = newFramedStream(kj::heap<MemoryStream>(wire, 0));
  for (auto& message : messages) {
    std::vector<kj::ArrayPtr<const capnp::word>> segments;
    segments.reserve(message.size());
    for (auto& segment : message) {
      segments.emplace_back(reinterpret_cast<const capnp::word*>(segment.data()),
                            segment.size() / kWordBytes);
    }
    stream->writeMessage(kj::arrayPtr(segments.data(), segments.size())).wait(scope);
  }
  stream->end().wait(scope);
  return wire;
}

Message contentsOf(capnp::MessageReader& reader) {
  Message message;
  for (unsigned id = 0; id <= kFrameSegmentsMax; ++id) {
    auto segment = reader.getSegment(id);
    if (segment.begin() == nullptr) break;
    message.push_back(asText(segment.asBytes()));
  }
  return message;
}

struct Received {
  std::vector<Message> messages;
  bool refused = false;
};

Received received(std::string wire, size_t step, uint64_t bytesMax, kj::WaitScope& scope) {
  Received got;
  auto stream = newFramedStream(kj::heap<MemoryStream>(wire, step), bytesMax);
  kj::Own<capnp::MessageReader> previous;
  auto failure = failureOf([&]() {
    for (;;) {
      auto next = stream->tryReadMessage().wait(scope);
      verify(previous.get() == nullptr || contentsOf(*previous) == got.messages.back(),
             "a message stays as it is while the next one is read");
      if (next == nullptr) return;
      previous = kj::mv(KJ_ASSERT_NONNULL(next));
      got.messages.push_back(contentsOf(*previous));
      // Cap'n Proto may refuse the contents, but must stay within the segments.
      failureOf([&]() { previous->getRoot<capnp::AnyPointer>().targetSize(); });
    }
  });
  got.refused = failure != nullptr;
  return got;
}

void runFrames(std::string_view input, kj::WaitScope& scope) {
  auto mode = static_cast<FrameMode>(takeByte(input) % static_cast<int>(FrameMode::COUNT));
  size_t root = takeByte(input), step = root * root;
  if (mode == FrameMode::RAW) {
    received(std::string(input), step, UINT64_MAX, scope);
    return;
  }
  size_t at = 0;  // the bit that is damaged, or the bytes that the peer may send
  for (int i = 0; i < 3 && mode != FrameMode::WRITTEN; ++i) at = at << 8 | takeByte(input);
  auto sent = messagesIn(input);
  auto wire = framed(sent, scope);
  bool damaged = mode == FrameMode::DAMAGED && !wire.empty();
  if (damaged) wire[at / 8 % wire.size()] ^= static_cast<char>(1 << at % 8);
  uint64_t bytesMax = mode == FrameMode::LIMITED ? at : UINT64_MAX;
  bool bad = damaged || wire.size() > bytesMax;
  auto got = received(kj::mv(wire), step, bytesMax, scope);
  verify(got.refused == bad,
         "frames are refused if and only if they are damaged or over the limit");
  if (bad) sent.resize(kj::min(sent.size() - 1, got.messages.size()));
  verify(got.messages == sent, "what arrives is what was sent");
}

Seeds frameSeeds(kj::WaitScope& scope) {
  using namespace std::string_literals;
  auto oneField = "\0\0\0\0\1\0\0\0"s + "8 bytes.";
  auto farPointer = "\2\0\0\0\1\0\0\0"s;
  auto small = '\0' + counted(oneField) + '\1' + counted(farPointer) + counted(oneField);
  auto large = '\0' + counted(oneField + "\xff\xa0x");
  auto head = [](FrameMode mode) { return std::string{static_cast<char>(mode), 9}; };
  return {head(FrameMode::RAW) + framed(messagesIn(small), scope), head(FrameMode::WRITTEN) + small,
          head(FrameMode::WRITTEN) + large + large + large + small,
          head(FrameMode::DAMAGED) + "\0\1\0"s + small,
          head(FrameMode::LIMITED) + "\0\0\x60"s + small};
}

}  // namespace

const FuzzTarget kFrames{"frames", runFrames, frameSeeds};

}  // namespace dfs::fuzz
