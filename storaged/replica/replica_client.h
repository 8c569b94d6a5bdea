#pragma once
// Calls to the other members of a chain: updates, whole blocks, reservations and resync steps for
// the successor; listings and pieces of their replicas from any member.
//
// Thread: the loop's. Owner: Server.
// Except in a resync, a lost connection or a silent peer is AGAIN here, so that callers decide in
// one place; every other result is the peer's own.

#include "common/async/batcher.h"
#include "common/cluster/replica_rank.h"
#include "storaged/block/block_store.h"
#include "storaged/chain/peers.h"
#include "storaged/replica/block_layout.h"
#include "storaged/replica/payload.h"
#include "storaged/replica/range_comparison.h"
#include "storaged/replica/salvage.h"

namespace dfs {

struct ReplicaReply {
  Errno err = Errno::OK;
  bool hasHeadroom = false;  // there and at all later members (C8)
  bool synced = false;       // of an update
};

struct FetchedPiece {
  Errno err = Errno::OK;
  StoredBlock state;
  kj::Array<kj::byte> data;
  kj::Array<uint64_t> sums;
  std::vector<uint64_t> expected;
  BlockLayout layout;  // with the piece at offset 0, as far as this store should adopt it
};

enum class Fetch { VERIFIED, ACCEPT_TORN, SALVAGE };  // see BlockReplica.fetch

inline bool older(BlockVersion a, BlockVersion b) {
  return ReplicaRank{b.epoch, b.version}.outranks({a.epoch, a.version});
}

class ReplicaClient {
 public:
  ReplicaClient(Env& env, ViewKeeper& keeper, Peers& peers, BlockStore& store);
  KJ_DISALLOW_COPY(ReplicaClient);

  struct Step {
    uint64_t epoch;  // of the chain, in which it is sent
    BlockVersion at;
    uint64_t baseEpoch;
    bool isEarly;  // sent while it is applied here; it may be batched with others
  };
  kj::Promise<ReplicaReply> update(NodeId to, kj::Own<Payload> payload, Step step);
  // NO_BLOCK, STALE: the successor needs the whole block.
  // AGAIN after kForwardTryMs.
  kj::Promise<Errno> whole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost,
                           SpaceClaim claim = SpaceClaim::URGENT);
  // The block as it is stored here. CORRUPT: a unit that is not among `lost` cannot be read.
  // REQUIRES: the caller has the block's exclusive lock.
  kj::Promise<ReplicaReply> reserve(NodeId to, uint64_t epoch, BlockUpdate shape);
  kj::Promise<FetchedPiece> fetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                                  Fetch how = Fetch::VERIFIED);
  // Its sums have been compared. Of a cold block there is only the state. AGAIN after kFetchTryMs.
  Task<Outcome<std::vector<IdRange>>> differences(NodeId other, ChainId chain, uint64_t epoch);
  // As differingRanges(). AGAIN: it does not answer. With epoch 0 it is asked in whatever state it is.
  kj::Promise<Outcome<BlockPage>> list(NodeId by, BlockId above);
  // The next blocks that are stored there, of all chains, in order. AGAIN after kFetchTryMs.
  Task<Outcome<BlockPage>> lookUp(NodeId by, std::vector<BlockId> blocks);
  // Those of them that are stored there. Likewise. REQUIRES: they ascend.
  Task<Outcome<std::vector<BlockId>>> badAtAllServing(ChainId chain, std::vector<BlockId> blocks);
  // Those of which the chain's serving members have only replicas that are known to be bad. Likewise.
  Task<Errno> syncServing(ChainId chain, uint64_t epoch);
  // All members that serve in that epoch make what they have durable. AGAIN: one does not answer,
  // or the epoch is over.

  // The steps of a resync. They have no timeout, and throw if the connection is lost.
  Task<Outcome<BlockPage>> inventory(NodeId of, uint64_t epoch, ChainId chain, IdRange range);
  Task<Errno> remove(NodeId from, uint64_t epoch, std::vector<BlockId> blocks);
  Task<Errno> finishResync(NodeId of, uint64_t epoch, ChainId chain);

 private:
  struct Update {
    schema::BlockReplica::Client replica;
    const Payload* payload;  // its bytes live only as long as somebody waits for the answer
    Step step;
  };
  Task<ReplicaReply> sendUpdate(NodeId to, kj::Own<Payload> payload, Step step);
  kj::Promise<ReplicaReply> sendAlone(Update& update);
  kj::Promise<std::vector<ReplicaReply>> sendSmall(const std::vector<Update*>& updates);
  void fill(schema::Apply::Builder b, const Update& update) const;
  Task<Errno> sendWhole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost, SpaceClaim claim);
  Task<ReplicaReply> sendReserve(NodeId to, uint64_t epoch, BlockUpdate shape);
  Task<FetchedPiece> sendFetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                               Fetch how);
  Task<Outcome<KnownDigests>> askRangeDigests(NodeId other, uint64_t epoch, BlockId first,
                                              uint8_t bits);
  Task<Errno> sendSync(NodeId to, uint64_t epoch, ChainId chain);
  Task<Outcome<BlockPage>> sendList(NodeId by, BlockId above);
  template <typename T>
  kj::Promise<T> bounded(NodeId peer, uint64_t ms, kj::Promise<T> promise, T silent);

  Env& env_;
  ViewKeeper& keeper_;
  Peers& peers_;
  BlockStore& store_;
  Batcher<std::vector<NodeId>, Update, ReplicaReply> small_;  // by path, the next member first
};

}  // namespace dfs
