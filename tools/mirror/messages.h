#pragma once
// Encodes and decodes the messages of rpc-schema/mirror.capnp (README.md has the framing). It does
// no I/O.
//
// Thread: any. Errors: thrown as failCommand() does; kExitUnsafe for a malformed stream.
// Invariant: a decoded message is well-formed. Its names are single entries of a directory, and its
// numbers are within the limits of the file system.

#include "common/base/kv.h"

#include <capnp/message.h>
#include <rpc-schema/mirror.capnp.h>

#include <string>
#include <string_view>

namespace dfs {

inline constexpr std::string_view kMirrorGreeting = "DFS mirror 1\n";
// The greeting includes the protocol's version.

inline constexpr size_t kLocatePathBytesMax = 4096;
inline constexpr size_t kFetchedFilesMax = 128;  // The limit for one message.

struct StepPosition {
  uint64_t changes = 0, block = 0, digest = 0;  // See schema::MirrorPosition.
};
inline StepPosition fromWire(schema::MirrorPosition::Reader from) {
  return {from.getChanges(), from.getBlock(), from.getDigest()};
}
inline void toWire(const StepPosition& position, schema::MirrorPosition::Builder to) {
  to.setChanges(position.changes);
  to.setBlock(position.block);
  to.setDigest(position.digest);
}

void describeRange(const std::string& path, uint64_t offset, size_t bytes,
                   schema::MirrorRange::Builder to);

[[noreturn]] void failMalformed(const std::string& what);

class OutgoingMirrorMessage {
 public:
  schema::MirrorMessage::Builder root() { return builder_->getRoot<schema::MirrorMessage>(); }
  schema::MirrorStep::Builder initStep() { return root().initStep(); }

 private:
  static constexpr unsigned kUsualWords = 32;
  kj::Own<capnp::MallocMessageBuilder> builder_ =
      kj::heap<capnp::MallocMessageBuilder>(kUsualWords);
};

class IncomingMirrorMessage {
 public:
  explicit IncomingMirrorMessage(Bytes body);  // Copies and validates the message.
  KJ_DISALLOW_COPY(IncomingMirrorMessage);

  schema::MirrorMessage::Reader root() const { return root_; }

 private:
  kj::Array<capnp::word> words_;
  kj::ArrayPtr<const capnp::word> segment_;
  capnp::SegmentArrayMessageReader reader_;
  schema::MirrorMessage::Reader root_;
};

class MirrorEncoder {
 public:
  void append(schema::MirrorMessage::Reader message, std::string& stream);
  // The caller sends kMirrorGreeting before the first message.

 private:
  uint64_t sequence_ = 0;
};

class MirrorDecoder {
 public:
  void feed(Bytes bytes);
  kj::Own<IncomingMirrorMessage> next();  // Returns null if it needs more bytes.

 private:
  bool takeGreeting();

  std::string buffer_;
  size_t taken_ = 0;
  bool greeted_ = false;
  uint64_t sequence_ = 0;
};

}  // namespace dfs
