#pragma once
// Room for updates along a chain (C8).
//
// The head reserves at every member before it applies, so NO_SPACE is said before anything has
// changed. The step is left out while every member has said lately, in any chain, that it is roomy:
// it has kRoomyBytes free, more than all heads can send before that word lapses. A preallocation
// takes room without sending bytes. So it always reserves, and leaves half of kRoomyBytes alone for
// as long as anybody may rely on the word.
//
// Thread: the loop's. Owner: Updates. Invariant: a reservation ends with its chain's epoch at the latest.

#include "storaged/chain/bad_blocks.h"
#include "storaged/chain/forward.h"

namespace dfs {

class ChainSpace {
 public:
  ChainSpace(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward, BadBlocks& bad)
      : env_(env), keeper_(keeper), store_(store), forward_(forward), bad_(bad) {}
  KJ_DISALLOW_COPY(ChainSpace);

  Task<Errno> makeRoom(uint64_t epoch, UpdateShape shape);  // at the head. NO_SPACE, WRONG_EPOCH
  Task<RoomAnswer> reserve(At at, UpdateShape shape);       // for the predecessor
  void release(BlockId block);  // here; its update is applied or given up
  void releaseAll(ChainId chain);
  void releaseOlderThan(uint64_t bootMs);

  bool roomyFrom(ChainId chain, uint64_t epoch);
  // This member and all after it in that epoch are roomy, as last heard.
  void noteRoomAfter(ChainId chain, uint64_t epoch, bool roomy);

 private:
  struct Reservation {
    uint32_t preallocatingBytes;
    uint64_t madeMs;
  };

  Task<RoomAnswer> reserveFromHere(uint64_t epoch, UpdateShape shape);
  Task<Errno> reserveHere(UpdateShape shape);
  bool mayGetWholeBlock(const UpdateShape& shape);
  bool hasSpare(uint64_t bytes) const;
  bool promiseRoom();  // false: this member is not roomy
  std::vector<NodeId> successors(ChainId chain) const;

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  Forward& forward_;
  BadBlocks& bad_;

  std::map<NodeId, uint64_t> roomyUntilMs_;  // of stores that come after this one in some chain
  uint64_t promisedUntilMs_ = 0;
  std::map<BlockId, Reservation> reserved_;  // and not applied yet
  uint64_t preallocatingBytes_ = 0;       // their sum
};

}  // namespace dfs
