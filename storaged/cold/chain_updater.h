#pragma once
// The updates that a head makes for the sake of cold blocks. They keep the block's epoch and request (Z1).
//
// Thread: the loop's. Owner: ColdData. Each takes the block's lock itself, and is not cancelled.
// Errors: WRONG_EPOCH, this is not the head in that epoch, or has left the chain during the update;
// STALE, the block is no longer as `from` says.

#include "storaged/cold/stripe_reader.h"
#include "storaged/replica/replication.h"

namespace dfs {

class ChainUpdater {
 public:
  ChainUpdater(const ReplicaParts& parts, Replication& replication, FragmentClient& client)
      : parts_(parts), replication_(replication), client_(client) {}
  KJ_DISALLOW_COPY(ChainUpdater);

  struct Seen {
    BlockId block;
    uint64_t epoch = 0;  // of the chain
    StoredBlock stored;  // committed; or version 0, if the chain lacks it
    std::optional<Manifest> manifest;
  };
  Task<Outcome<Seen>> look(BlockId block);

  Task<Errno> makeCold(Seen from,
                       Manifest manifest);  // BUSY: it shares units, and has the same bytes
  Task<Errno> checkRoom(Seen from, uint32_t length, SpaceClaim claim);  // for replicas. NO_SPACE
  Task<Errno> makeReplicas(Seen from, BlockBytes bytes);  // NO_SPACE
  Task<Errno> raiseVersion(Seen from);
  Task<Errno> sync(const Seen& seen);  // on all serving members. AGAIN

 private:
  Errno check(const Seen& seen);
  Task<Errno> reserve(const Seen& from, uint32_t length, SpaceClaim claim);  // under the lock
  Task<Errno> commit(WritePipeline::Update& update);

  const ReplicaParts parts_;
  Replication& replication_;
  FragmentClient& client_;
};

inline BlockVersion following(BlockVersion at) {
  return {at.epoch, at.version + 1};
}

}  // namespace dfs
