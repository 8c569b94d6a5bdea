#pragma once
// What the rest of the leader may ask of the cluster, by role. Each user takes only the roles that it needs.
//
// Thread: the loop's. The Cluster implements them all, and outlives its users.

#include "common/base/env.h"
#include "nameserver/cluster/cluster_types.h"
#include "nameserver/cluster/view_changes.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"

namespace dfs {

class ViewSource {
 public:
  virtual ~ViewSource() noexcept(false) = default;

  virtual const View& view() = 0;
  virtual kj::Promise<void> viewAfter(uint64_t version) = 0;  // resolves when the view is newer
  virtual void viewMayHaveChanged() = 0;
  // After a command that others proposed and that changes the view (sessions).
  virtual void writeView(uint64_t base, Audience audience, schema::View::Builder b) = 0;

  virtual bool ready() = 0;  // the expected daemons are in, and there are chains for new blocks
  virtual kj::Promise<void> whenReady() = 0;
};

class StoreAccess : public virtual ViewSource {
 public:
  virtual std::vector<NodeStatus> nodes() = 0;
  virtual kj::Maybe<schema::NodeControl::Client> control(NodeId node) = 0;
  // Null: it is not in service.
  virtual bool isReclaimPaused() = 0;
};

class Placement : public virtual ViewSource {
 public:
  virtual Outcome<Places> place(StoragePolicy policy, FileSize size, uint32_t blocks) = 0;
  // Chains for new blocks and how many on each: only chains that serve, with room on every serving
  // member; many chains rather than many blocks on one; at most kRowsPerAnswerMax. NO_SPACE: those
  // that serve are full. AGAIN: none serves at the moment; wait and ask again.
  virtual Space space(StoragePolicy policy) = 0;
  virtual PolicyOutlook outlook(StoragePolicy policy) = 0;  // also of one that is not in use yet

  virtual std::vector<StorageClass> separateClasses() = 0;
  // The sets of stores that fill up independently: SSD and HDD if there are stores of both and some pool has a class; else ANY.
  virtual Space classSpace(StorageClass storageClass) = 0;
  // Of the stores of that class, at the cluster's replica count. ANY: space() of the default policy.
  virtual bool isFull(StorageClass storageClass) = 0;
  // A pool that is in use and has stores of that class takes no new block. ANY: some pool does not.
};

class StripeControl : public virtual StoreAccess {
 public:
  virtual void wantStripe(ChainId chain, ErasureCode code) = 0;
  // The chain has blocks to encode. It gets an open stripe within a second or two, unless the code
  // has an obstacle. This is not persisted and expires, so repeat it while such blocks remain.
  virtual StripeOutlook stripeOutlook(ErasureCode code) = 0;  // takes a pass over all stores
  virtual const StripeReport* stripeReport(StripeId id) = 0;
  // The latest of the chain's head, perhaps of an earlier epoch. Null: none. Valid until the next wait.
  virtual StripeCounts stripeCounts() = 0;  // about a second old

  virtual ConversionVerdict admitConversion(
      const BlockConversion& conversion) = 0;                            // reserves its space
  virtual void refundConversion(const BlockConversion& conversion) = 0;  // it will not happen
  virtual void forgetConversions(ChainId chain) = 0;  // before all of them are requested anew
};

class Fences : public virtual ViewSource {
 public:
  virtual kj::Promise<void> witnessed() = 0;
  // Every daemon that may have seen more has spoken, and has settled what sessions wrote that had
  // ended before this start; or kNodesSettleMs are over (C5).
  virtual kj::Promise<void> settled(uint64_t viewVersion) = 0;
  // C3: every daemon has acknowledged that version (viewSettled), or counts as acknowledged. What
  // ended by then is fenced.
  virtual std::string unsettledBecause(uint64_t viewVersion) = 0;
  // Names the daemons and chains that lack; for status.
  virtual kj::Promise<void> advanceEpochs(EpochScope scope) = 0;
  // Resolves when no chain of that scope is in an epoch in which it took writes before the call (H7).
  virtual void pauseReclaim(bool pause) = 0;
  // S5: while the grace period lasts nothing is reclaimed or collected.
};

class RollbackDetector {
 public:
  virtual ~RollbackDetector() noexcept(false) = default;

  virtual bool admits(const Moment& heard) = 0;
  // False: who was told that has seen more than this name server knows, for it was put back from an
  // older copy (N6). outrun() resolves, and nobody may be served.
  virtual Moment moment() = 0;  // to be told
  virtual void noteClientChange() = 0;
  virtual uint64_t activeMs() = 0;           // as in schema::Moment
  virtual kj::Promise<Moment> outrun() = 0;  // once, with what the witness has seen
};

class BlockDeletion {
 public:
  virtual ~BlockDeletion() noexcept(false) = default;

  virtual kj::Promise<void> discard(std::vector<BlockId> blocks, bool kept) = 0;  // as in Admin
  virtual bool mayBeOrphan(BlockId block) = 0;  // as in ClusterState
};

}  // namespace dfs
