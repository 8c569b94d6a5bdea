#pragma once
// An update without a base sends only what the receiver lacks at the same path and offset (E12).
// The sender finds that out by asking, and these classes are the two ends of that exchange.
//
// Thread: the loop's.
// Owner: the round. Each object outlives its promises, and its arguments outlive the object.
// Errors: thrown as failCommand() does.

#include "tools/mirror/base_locator.h"
#include "tools/mirror/channel.h"

#include <deque>

namespace dfs {

class MirrorAsker {
  // The sender's end. Any number of questions may be open.
 public:
  MirrorAsker(MirrorChannel& channel, uint64_t identity) : channel_(channel), seed_(identity) {}
  // `identity` is that of the snapshot that is sent.

  Task<std::vector<bool>> sameUnits(std::string path, uint64_t offset, Bytes data);
  // Returns, for each 4 KiB of `data`, whether the receiver has the same bytes there. `data` is at
  // most kBlockBytes, and outlives the promise.

  void answered(schema::MirrorMessage::Answer::Reader answer);

 private:
  Task<std::vector<bool>> ask(std::string path, uint64_t offset, Bytes data, uint32_t pieceBytes);

  MirrorChannel& channel_;
  const uint64_t seed_;
  std::deque<kj::Own<kj::PromiseFulfiller<std::vector<bool>>>> open_;
};

class MirrorAnswerer {
  // The receiver's end. It reads the data that it confirms, so lost data counts as different.
 public:
  MirrorAnswerer(MirrorDirectory& directory, std::optional<HeldInode> snapshot, uint64_t identity)
      : directory_(directory), located_(directory, kj::mv(snapshot)), seed_(identity) {}

  Task<OutgoingMirrorMessage> answer(schema::MirrorMessage::Question::Reader question);
  // REQUIRES: one call at a time, and `question` outlives the promise.

 private:
  Task<std::optional<std::string>> read(schema::MirrorRange::Reader range);

  MirrorDirectory& directory_;
  BaseLocator located_;
  const uint64_t seed_;
};

}  // namespace dfs
