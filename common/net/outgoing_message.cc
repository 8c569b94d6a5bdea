#include "common/net/outgoing_message.h"

#include "common/base/limits.h"

namespace dfs {
namespace {

static_assert(kFrameBytesMax / kSharedBytesMin <= kFrameSegmentsMax / 2);

thread_local OutgoingMessage* newestMessage = nullptr;

}  // namespace

OutgoingMessage::OutgoingMessage(unsigned firstSegmentWords)
    : MallocMessageBuilder(firstSegmentWords == 0 ? capnp::SUGGESTED_FIRST_SEGMENT_WORDS
                                                  : firstSegmentWords) {
  newestMessage = this;
}

OutgoingMessage::~OutgoingMessage() noexcept(false) {
  if (newestMessage == this) newestMessage = nullptr;
}

OutgoingMessage* OutgoingMessage::toKeep(capnp::AnyStruct::Builder part,
                                         kj::ArrayPtr<const kj::byte> data) {
  // A segment consists of whole words: the rest of a last one would send foreign bytes.
  bool inWords = data.size() % sizeof(capnp::word) == 0 &&
                 reinterpret_cast<uintptr_t>(data.begin()) % sizeof(capnp::word) == 0;
  if (data.size() < kSharedBytesMin || !inWords || newestMessage == nullptr) return nullptr;
  const void* address = part.getDataSection().begin();
  for (auto segment : newestMessage->getSegmentsForOutput()) {
    if (segment.begin() <= address && address < segment.end()) return newestMessage;
  }
  return nullptr;
}

capnp::Orphan<capnp::Data> OutgoingMessage::keep(kj::Array<kj::byte> data) {
  return getOrphanage().referenceExternalData(kept_.add(kj::mv(data)));
}

}  // namespace dfs
