#pragma once
// Outgoing RPC messages that refer to file data instead of copying it. The message owns that
// memory, because the message is still sent after its call has been cancelled. The peer sees an
// ordinary message with one more segment.
//
// Thread: the loop's.

#include "common/base/shared_bytes.h"

#include <capnp/any.h>
#include <capnp/message.h>
#include <kj/vector.h>

namespace dfs {

class OutgoingMessage final : public capnp::MallocMessageBuilder {
 public:
  explicit OutgoingMessage(unsigned firstSegmentWords);  // Zero selects the default size.
  ~OutgoingMessage() noexcept(false) override;

  static OutgoingMessage* toKeep(capnp::AnyStruct::Builder part, kj::ArrayPtr<const kj::byte> data);
  // Returns the message that contains `part`. Returns null if the data has to be copied, because it
  // is small or not in whole words, or because the message is not this thread's newest. (Cap'n
  // Proto offers no way from a builder to its message.)

  capnp::Orphan<capnp::Data> keep(kj::Array<kj::byte> data);

 private:
  kj::Vector<kj::Array<kj::byte>> kept_;
};

inline size_t copiedWords(size_t dataBytes) {
  // Returns how many words the functions below add to the message itself, for its size hint.
  return dataBytes < kSharedBytesMin ? dataBytes / sizeof(capnp::word) : 0;
}

template <typename Builder> void shareData(Builder builder, kj::ArrayPtr<const kj::byte> data) {
  // Works like builder.setData(data), but avoids the copy where shareOrCopy() can.
  auto* message = OutgoingMessage::toKeep(kj::cp(builder), data);
  if (message == nullptr) return builder.setData(data);
  builder.adoptData(message->keep(shareOrCopy(data)));
}

template <typename Builder> void moveData(Builder builder, kj::Array<kj::byte> data) {
  // Works like shareData(), but takes ownership of an array, which need not be a shared buffer.
  auto* message = OutgoingMessage::toKeep(kj::cp(builder), data);
  if (message == nullptr) return builder.setData(data);
  builder.adoptData(message->keep(kj::mv(data)));
}

}  // namespace dfs
