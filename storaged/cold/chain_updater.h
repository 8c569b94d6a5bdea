#pragma once
// The updates that a head makes for the sake of cold blocks. They keep the block's epoch and
// request (Z1).
//
// Thread: the loop's. Owner: ColdData. Each update takes the block's lock itself, and is not
// cancelled.
// Errors: WRONG_EPOCH if this store is not the head in that epoch, or has left the chain during the
// update; STALE if the block has changed since `from` was seen.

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
    uint64_t epoch = 0;  // The chain's epoch.
    StoredBlock stored;  // The committed state, or version 0 if the chain lacks the block.
    std::optional<Manifest> manifest;
  };
  Task<Outcome<Seen>> look(BlockId block);

  Task<Errno> makeCold(Seen from, Manifest manifest);
  // Fails with BUSY if the block shares units, and already has the bytes that the manifest
  // describes.
  Task<Errno> checkRoom(Seen from, uint32_t length, SpaceClaim claim);
  // Fails with NO_SPACE if the chain has no room for replicas of that length.
  Task<Errno> makeReplicas(Seen from, BlockBytes bytes);  // Errors: NO_SPACE.
  Task<Errno> raiseVersion(Seen from);
  Task<Errno> sync(const Seen& seen);  // Syncs all serving members. Errors: AGAIN.

 private:
  Errno check(const Seen& seen);
  Task<Errno> reserve(const Seen& from, uint32_t length, SpaceClaim claim);
  // REQUIRES: the caller holds the block's lock.
  Task<Errno> commit(WritePipeline::Update& update);

  const ReplicaParts parts_;
  Replication& replication_;
  FragmentClient& client_;
};

inline BlockVersion following(BlockVersion at) {
  return {at.epoch, at.version + 1};
}

}  // namespace dfs
