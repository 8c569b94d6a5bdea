#pragma once
// The steps that every update takes at every member of a chain: apply it, release its reservation,
// forward it, and commit it once all later members have it.
//
// An update is never given up because of its successor, even a full one: it is retried until the
// successor takes it or the epoch changes. It keeps its block's lock meanwhile, so it reaches a new
// successor before any later update of that block (C2).
//
// Thread: the loop's. Owner: Replication. Invariants:
//   1. A serving member has an uncommitted block only while somebody holds that block's lock.
//   2. `pending_` lists exactly the Updates that exist.

#include "storaged/replica/request_windows.h"
#include "storaged/replica/space_reservations.h"

#include <map>

namespace dfs {

class WritePipeline {
 public:
  class Update;

  WritePipeline(const ReplicaParts& parts, SpaceReservations& reservations);
  KJ_DISALLOW_COPY(WritePipeline);

  Task<void> awaitFencedWrites();
  // Resolves when the updates that are pending now for ended sessions are over (C3). Updates of
  // such sessions that arrive later are either pending at their head, or are trims and conversions,
  // which keep the last writer's request.
  RequestWindows& requests() { return requests_; }

  size_t pendingCount() const { return pending_.size(); }
  bool isBlocked() const { return blocked_ != 0; }
  // Returns whether an update waits for a read-only chain (C13).
  uint64_t committedCount() const { return committed_; }
  uint64_t wholeBlockCount() const { return wholeBlocks_; }

 private:
  kj::Maybe<NodeId> successorIn(ChainId chain) const;
  void viewChanged();

  const ReplicaParts parts_;
  SpaceReservations& reservations_;

  struct Pending {
    SessionId session;
    uint64_t number;  // Rises in order of arrival.
  };
  std::map<BlockId, Pending> pending_;
  uint64_t arrivals_ = 0;
  Signal pendingChanged_;
  size_t blocked_ = 0;
  uint64_t committed_ = 0, wholeBlocks_ = 0;
  RequestWindows requests_;  // Declared last, because it owns running updates.
};

class WritePipeline::Update {
  // One uncommitted update.
  // REQUIRES: its owner holds the block's exclusive lock for as long as the Update lives, and the
  // Update outlives the promises that it returns.
 public:
  Update(WritePipeline& pipeline, kj::Own<Payload> payload, BlockVersion version,
         uint64_t baseEpoch);
  // `version` is the block's version after the update. `baseEpoch` is the epoch of the version
  // before.
  Update(WritePipeline& pipeline, BlockId block, const StoredBlock& state);
  // For an update that is in the store without a payload. It is forwarded as the whole block.
  ~Update() noexcept(false);
  KJ_DISALLOW_COPY(Update);

  void forwardEarly();
  // Call this before apply(), to forward the update while it is applied. Does nothing if this
  // member might still refuse the update.
  kj::Promise<Errno> apply(BlockWrite write, kj::Own<SpaceReservations::Guard> reservation);
  // Like BlockStore::apply(). The reservation ends with the call.
  void forwardWholeBlock() { isWholeBlock_ = true; }
  // Call this if the payload does not describe all that was done to the block.

  Task<void> commit();
  // Forwards the update, waits for the successor, and commits it. Throws DISCONNECTED if this
  // member leaves the chain first. The block then stays uncommitted, and the client must retry.
  Task<bool> commitAndSync(uint64_t epoch);
  // Like commit(), and also syncs meanwhile if the payload asks for it. Returns true if the update
  // is durable here and at all later members of that epoch.
  // REQUIRES: the update has a payload.

 private:
  struct EarlySend {
    uint64_t epoch;
    kj::Promise<Errno> reply;
  };

  void requireMembership(bool wasServing);
  Task<Errno> sendTo(NodeId next, uint64_t epoch, bool isEarly, UnitSet lost);

  WritePipeline& pipeline_;
  const BlockId block_;
  const RequestId request_;
  const BlockVersion version_;
  const uint64_t baseEpoch_ = 0;
  kj::Own<Payload> payload_;
  bool isWholeBlock_ = false;
  bool isSyncedAfter_ = false;  // The successor has answered that all later members have synced.
  kj::Maybe<EarlySend> early_;  // Declared last, because its coroutine uses the other fields.
};

kj::Exception updateOutcomeUnknown(BlockId block);  // The exception's type is DISCONNECTED.

}  // namespace dfs
