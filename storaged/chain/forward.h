#pragma once
// What a member sends to its successor: updates, whole blocks, reservations; and the pieces of
// others' copies that it asks for.
//
// Thread: the loop's. Owner: Server.
// A lost connection or a silent peer is AGAIN here, so that callers decide in one place; every other
// result is the peer's own.

#include "common/async/gathered.h"
#include "storaged/block/block_store.h"
#include "storaged/chain/block_layout.h"
#include "storaged/chain/payload.h"
#include "storaged/chain/peers.h"
#include "storaged/chain/range_comparison.h"
#include "storaged/chain/salvage.h"

namespace dfs {

struct RoomAnswer {
  Errno err = Errno::OK;
  bool roomy = false;
  bool synced = false;  // of an update
};

struct HeldBlocks {
  Errno err = Errno::OK;
  std::map<BlockId, StoredBlock> blocks;
  bool atEnd = false;
};

struct FetchedPiece {
  Errno err = Errno::OK;
  StoredBlock state;
  kj::Array<kj::byte> data;
  kj::Array<uint64_t> sums;
  std::vector<uint64_t> expected;
  BlockLayout layout;  // with the piece at offset 0, as far as this store should adopt it
};

enum class Fetch { VERIFIED, AS_IT_LIES, SALVAGE };  // see BlockReplica.fetch

inline bool older(BlockVersion a, BlockVersion b) {
  return a.epoch != b.epoch ? a.epoch < b.epoch : a.version < b.version;
}

StoredBlock fromWire(schema::BlockState::Reader r);

class Forward {
 public:
  Forward(Env& env, ViewKeeper& keeper, Peers& peers, BlockStore& store);
  KJ_DISALLOW_COPY(Forward);

  struct Step {
    uint64_t epoch;  // of the chain, in which it is sent
    BlockVersion at;
    uint64_t baseEpoch;
    bool first;  // of this update: it may go together with others
  };
  Task<RoomAnswer> update(NodeId to, kj::Own<Payload> payload, Step step);
  // NO_BLOCK, STALE: the successor needs the whole block, perhaps because it is of an older release.
  // AGAIN after kForwardTryMs.
  Task<Errno> whole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost);
  // The block as it lies here. CORRUPT: a unit that is not among `lost` cannot be read.
  // REQUIRES: the caller has the block's exclusive turn.
  Task<RoomAnswer> reserve(NodeId to, uint64_t epoch, UpdateShape shape);
  Task<FetchedPiece> fetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                           Fetch how = Fetch::VERIFIED);
  // Its sums have been compared. AGAIN after kFetchTryMs.
  Task<Outcome<std::vector<IdRange>>> differences(NodeId other, ChainId chain, uint64_t epoch);
  // As differingRanges(). AGAIN: it does not answer. With epoch 0 it is asked in whatever state it is.
  Task<HeldBlocks> held(NodeId by, BlockId above);
  // The next blocks that lie there, of all chains, in order. AGAIN after kFetchTryMs.
  Task<Errno> installFrom(NodeId from, BlockId block, BlockVersion atLeast, bool committed,
                          bool asItLies = false);
  // Replaces the copy here by that node's. STALE: that one is older, or changes; CORRUPT: it is bad;
  // AGAIN, NO_BLOCK, NO_SPACE. REQUIRES: the exclusive turn.
  Task<Errno> repair(BlockId block, kj::Own<std::vector<NodeId>> from, BlockVersion atLeast,
                     bool committed);
  // Replaces the copy here by the first whole one of these nodes' that is not older. NO_BLOCK: none
  // has one; AGAIN: one that may have it did not answer; NO_SPACE: here. REQUIRES: the exclusive turn.

  void fillAt(schema::At::Builder b, uint64_t epoch) const;

 private:
  struct Update {
    schema::BlockReplica::Client replica;
    const Payload* payload;  // its bytes live only as long as somebody waits for the answer
    Step step;
  };
  Task<RoomAnswer> sendUpdate(NodeId to, kj::Own<Payload> payload, Step step);
  kj::Promise<RoomAnswer> sendAlone(Update& update);
  kj::Promise<std::vector<RoomAnswer>> sendSmall(const std::vector<Update*>& updates);
  void fill(schema::Apply::Builder b, const Update& update) const;
  Task<Errno> sendWhole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost);
  Task<RoomAnswer> sendReserve(NodeId to, uint64_t epoch, UpdateShape shape);
  Task<FetchedPiece> sendFetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                               Fetch how);
  Task<Outcome<RangeDigests>> askRangeDigests(NodeId other, uint64_t epoch, BlockId first,
                                              uint8_t bits);
  Task<HeldBlocks> askHeld(NodeId by, BlockId above);
  template <typename T>
  kj::Promise<T> bounded(NodeId peer, uint64_t ms, kj::Promise<T> promise, T silent);

  Env& env_;
  ViewKeeper& keeper_;
  Peers& peers_;
  BlockStore& store_;
  Gathered<std::vector<NodeId>, Update, RoomAnswer>
      small_;  // to: the members that they pass, the next one first
};

}  // namespace dfs
