#pragma once
// The interfaces through which the rest of the leader uses the cluster, split by role. Each user
// takes only the roles that it needs.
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
  virtual kj::Promise<void> viewAfter(uint64_t version) = 0;
  // Resolves when the view is newer than `version`.
  virtual void viewMayHaveChanged() = 0;
  // Call it after a command that another component has proposed and that changes the view, such as
  // one about sessions.
  virtual void writeView(uint64_t base, Audience audience, schema::View::Builder b) = 0;

  virtual bool ready() = 0;
  // Returns true if the expected stores have registered, and there are chains for new blocks.
  virtual kj::Promise<void> whenReady() = 0;
};

class StoreAccess : public virtual ViewSource {
 public:
  virtual std::vector<NodeStatus> nodes() = 0;
  virtual kj::Maybe<schema::NodeControl::Client> control(NodeId node) = 0;
  // Returns null if the store is not in service.
  virtual bool isReclaimPaused() = 0;
};

class Placement : public virtual ViewSource {
 public:
  virtual Outcome<Places> place(StoragePolicy policy, FileSize size, uint32_t blocks) = 0;
  // Returns at most kRowsPerAnswerMax chains for new blocks, and how many blocks to put on each. It
  // picks only chains that serve and have room on every serving member, and prefers many chains to
  // many blocks on one. Fails with NO_SPACE if the serving chains are full. Fails with AGAIN if no
  // chain serves at the moment; the caller should wait and ask again.
  virtual Space space(StoragePolicy policy) = 0;
  virtual PolicyOutlook outlook(StoragePolicy policy) = 0;
  // Works also for a policy that is not in use yet.

  virtual std::vector<StorageClass> separateClasses() = 0;
  // Returns the sets of stores that fill up independently. These are SSD and HDD if there are
  // stores of both classes and some pool has a class, and otherwise just ANY.
  virtual Space classSpace(StorageClass storageClass) = 0;
  // Returns the space of that class's stores, at the cluster's replica count. For ANY, returns
  // space() of the default policy.
  virtual bool isFull(StorageClass storageClass) = 0;
  // Returns true if a pool that is in use and has stores of that class takes no new block. For ANY,
  // any pool counts.
};

class StripeControl : public virtual StoreAccess {
 public:
  virtual void wantStripe(ChainId chain, ErasureCode code) = 0;
  // Notes that the chain has blocks to encode. The chain gets an open stripe within a second or
  // two, unless the code has an obstacle. The request is not persisted and expires, so repeat it
  // while such blocks remain.
  virtual StripeOutlook stripeOutlook(ErasureCode code) = 0;  // Takes a pass over all stores.
  virtual const StripeReport* stripeReport(StripeId id) = 0;
  // Returns the latest report of the chain's head, perhaps from an earlier epoch, or null if there
  // is none. The pointer is valid until the next wait.
  virtual StripeCounts stripeCounts() = 0;  // The counts are about a second old.

  virtual ConversionVerdict admitConversion(const BlockConversion& conversion) = 0;
  // Reserves the space for the conversion.
  virtual void refundConversion(const BlockConversion& conversion) = 0;
  // Releases the space of a conversion that will not happen.
  virtual void forgetConversions(ChainId chain) = 0;
  // Call it before all of the chain's conversions are requested anew.
};

class Fences : public virtual ViewSource {
 public:
  virtual kj::Promise<void> witnessed() = 0;
  // Resolves when every store that may have seen newer metadata has reported, and has settled the
  // writes of the sessions that had ended before this start, or else after kNodesSettleMs (C5).
  virtual kj::Promise<void> settled(uint64_t viewVersion) = 0;
  // Resolves when every store has acknowledged that view version (viewSettled), or counts as having
  // done so. The sessions that had ended by then are fenced (C3).
  virtual std::string unsettledBecause(uint64_t viewVersion) = 0;
  // Names the stores and chains that have not settled, for the status.
  virtual kj::Promise<void> advanceEpochs(EpochScope scope) = 0;
  // Resolves when no chain of that scope is in an epoch in which it took writes before the call
  // (H7).
  virtual void pauseReclaim(bool pause) = 0;
  // Nothing is reclaimed or collected while paused, which is during the grace period (S5).
};

class RollbackDetector {
 public:
  virtual ~RollbackDetector() noexcept(false) = default;

  virtual bool admits(const Moment& heard) = 0;
  // Returns false if a peer that was told the log position `heard` has seen more than this name
  // server knows, because this name server was restored from an older copy (N6). Then outrun()
  // resolves, and nobody may be served.
  virtual Moment moment() = 0;  // Returns the log position to tell peers.
  virtual void noteClientChange() = 0;
  virtual uint64_t activeMs() = 0;  // As in schema::Moment.
  virtual kj::Promise<Moment> outrun() = 0;
  // Resolves once, with the position that the peer has seen.
};

class BlockDeletion {
 public:
  virtual ~BlockDeletion() noexcept(false) = default;

  virtual kj::Promise<void> discard(std::vector<BlockId> blocks, bool kept) = 0;
  // Works like Admin.discard.
  virtual bool mayBeOrphan(BlockId block) = 0;  // As in ClusterState.
};

}  // namespace dfs
