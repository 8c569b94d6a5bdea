#pragma once
// Reserves disk space for updates along a chain (C8).
//
// The head reserves at every member before it applies an update, so NO_SPACE is returned before
// anything has changed. The step is skipped while every member has lately reported headroom, in any
// chain. Headroom means kHeadroomBytes of free space, more than all heads can send before that
// report expires. A preallocation takes space without sending bytes. So it always reserves, and
// leaves half of kHeadroomBytes alone for as long as anybody may rely on such a report. Background
// updates skip the step only if a recent reservation has also shown that the members keep the free
// space that background work must leave (H14).
//
// Thread: the loop's. Owner: Replication; outlives every Guard.
// Invariant: a reservation ends with its chain's epoch at the latest.

#include "storaged/replica/replica_parts.h"

#include <map>
#include <vector>

namespace dfs {

class SpaceReservations {
 public:
  class Guard {
    // Releases a block's reservation at this member.
   public:
    Guard(SpaceReservations& reservations, BlockId block)
        : reservations_(reservations), block_(block) {}
    ~Guard() noexcept(false) { reservations_.release(block_); }
    KJ_DISALLOW_COPY(Guard);

   private:
    SpaceReservations& reservations_;
    const BlockId block_;
  };

  explicit SpaceReservations(const ReplicaParts& parts);
  KJ_DISALLOW_COPY(SpaceReservations);

  Task<Outcome<kj::Own<Guard>>> reserve(uint64_t epoch, BlockUpdate shape);
  // Called at the head. Errors: NO_SPACE, WRONG_EPOCH.
  Task<ReplicaReply> reserveForPredecessor(RequestContext sender, BlockUpdate shape);
  kj::Own<Guard> adopt(BlockId block) { return kj::heap<Guard>(*this, block); }
  // Takes over what was reserved for the predecessor, if anything, once the update has arrived.
  void release(BlockId block);
  void releaseOlderThan(uint64_t bootMs);

  bool hasHeadroom(ChainId chain, uint64_t epoch);
  // Returns whether this member and all after it in that epoch have headroom, as last reported.
  void noteHeadroom(ChainId chain, uint64_t epoch, bool reported);
  // Records what the successor has reported.

 private:
  struct Reservation {
    uint32_t preallocatingBytes;
    uint64_t madeMs;
  };

  Task<ReplicaReply> reserveFromHere(uint64_t epoch, BlockUpdate shape);
  Task<Errno> reserveHere(BlockUpdate shape);
  void releaseAll(ChainId chain);
  bool mayGetWholeBlock(const BlockUpdate& shape);
  bool hasSpare(uint64_t bytes) const;
  bool isAboveFloor(ChainId chain);
  // Returns whether this member is above the floor for background work, and all after it were
  // lately.
  bool promiseHeadroom();  // Returns false if this member has no headroom.
  std::vector<NodeId> successors(ChainId chain) const;

  const ReplicaParts parts_;

  std::map<NodeId, uint64_t> headroomUntilMs_;
  // For the stores that come after this one in some chain.
  std::map<NodeId, uint64_t> aboveFloorUntilMs_;  // For the same stores.
  uint64_t promisedUntilMs_ = 0;
  std::map<BlockId, Reservation> reserved_;  // The reservations whose updates are not applied yet.
  uint64_t preallocatingBytes_ = 0;          // The sum over `reserved_`.
};

}  // namespace dfs
