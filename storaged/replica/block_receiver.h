#pragma once
// Receives what a member's predecessor sends: updates, whole blocks, and the steps of a resync.
//
// Thread: the loop's. Owner: Replication. Invariants:
//   1. An update is applied only to the same version as at the predecessor, and copies the same
//      version of its base. Otherwise the predecessor is told to send the whole block.
//   2. A delayed message of a resync never undoes a live update.
//   3. A reservation or a partial block that the predecessor has abandoned is released.

#include "common/async/background_tasks.h"
#include "storaged/replica/write_pipeline.h"

#include <map>
#include <vector>

namespace dfs {

struct InstallPiece {
  BlockId block;
  StoredBlock state;  // Its fields `committed` and `doubtful` are unused.
  uint32_t offset = 0;
  uint32_t hole = 0;  // The bytes of zeros between the previous piece and this one.
  Bytes data;
  kj::Array<uint64_t> sums;
  bool last = false, background = false;
  BlockLayout layout;
  kj::Own<void> kept;  // Owns `data`.
};

class BlockReceiver final {
 public:
  BlockReceiver(const ReplicaParts& parts, SpaceReservations& reservations,
                WritePipeline& pipeline);
  KJ_DISALLOW_COPY(BlockReceiver);

  Task<ReplicaReply> apply(RequestContext sender, kj::Own<Payload> payload, BlockVersion version,
                           uint64_t baseEpoch);
  // NO_BLOCK and STALE tell the predecessor to send the whole block. Throws like
  // WritePipeline::Update::commit().
  Task<Outcome<UnitSet>> install(RequestContext sender, kj::Own<InstallPiece> piece);
  // Returns the units that the block shares with other blocks on this store, which need not be
  // sent. Throws like apply().
  Task<Errno> remove(RequestContext sender, kj::Array<BlockId> blocks);
  // Erases the blocks that a resync has found here and not at the predecessor.
  Task<Errno> finishResync(RequestContext sender, ChainId chain);
  // Ends a resync once the predecessor has sent everything. All of it is durable before this
  // returns OK (Y6).

 private:
  struct Incoming : kj::Refcounted {
    uint64_t epoch = 0;  // The chain's epoch.
    uint64_t beganMs = 0;
    BlockVersion at;
    uint32_t next = 0;
    UnitSet shared;
    bool lostUnits = false;
    kj::Maybe<kj::Own<BlockInstall>> install;
  };

  bool canApply(const Payload& payload);
  Task<Errno> beginInstall(RequestContext sender, BlockId block, StoredBlock state,
                           std::vector<SharedUnits> offers);
  Task<Errno> finishInstall(RequestContext sender, kj::Own<InstallPiece> piece,
                            kj::Own<Incoming> incoming);
  void noteReceived(BlockId block, BlockVersion at);
  bool isOutdated(BlockId block, BlockVersion at);
  Task<void> releaseAbandoned();
  void viewChanged();

  const ReplicaParts parts_;
  SpaceReservations& reservations_;
  WritePipeline& pipeline_;

  std::map<BlockId, kj::Own<Incoming>> incoming_;
  std::map<BlockId, BlockVersion> received_;
  // The versions received in the current epoch of the chains in which this member resyncs
  // (invariant 2).
  BackgroundTasks tasks_{"abandoned reservations are no longer released"};
};

}  // namespace dfs
