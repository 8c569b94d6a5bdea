#pragma once
// Outgoing RPC messages that refer to file data instead of copying it. The message owns that memory, because it is still written after its
// call has been cancelled. The peer sees an ordinary message with one more segment.
//
// Thread: the loop's.

#include "common/base/shared_bytes.h"

#include <capnp/any.h>
#include <capnp/message.h>
#include <kj/vector.h>

namespace dfs {

class OutgoingMessage final : public capnp::MallocMessageBuilder {
 public:
  explicit OutgoingMessage(unsigned firstSegmentWords);  // 0: the default
  ~OutgoingMessage() noexcept(false) override;

  static OutgoingMessage* toKeep(capnp::AnyStruct::Builder part, kj::ArrayPtr<const kj::byte> data);
  // The message that contains `part`. Null if the data has to be copied: it is small or not in whole words, or the message is not this
  // thread's newest. Cap'n Proto offers no way from a builder to its message.
  capnp::Orphan<capnp::Data> keep(kj::Array<kj::byte> data);

 private:
  kj::Vector<kj::Array<kj::byte>> kept_;
};

inline size_t copiedWords(size_t dataBytes) {
  // What the functions below add to the message itself, for its size hint.
  return dataBytes < kSharedBytesMin ? dataBytes / sizeof(capnp::word) : 0;
}

template <typename Builder> void shareData(Builder builder, kj::ArrayPtr<const kj::byte> data) {
  // Like builder.setData(data), through shareOrCopy().
  auto* message = OutgoingMessage::toKeep(kj::cp(builder), data);
  if (message == nullptr) return builder.setData(data);
  builder.adoptData(message->keep(shareOrCopy(data)));
}

template <typename Builder> void moveData(Builder builder, kj::Array<kj::byte> data) {
  // The same for an array of any origin.
  auto* message = OutgoingMessage::toKeep(kj::cp(builder), data);
  if (message == nullptr) return builder.setData(data);
  builder.adoptData(message->keep(kj::mv(data)));
}

}  // namespace dfs
