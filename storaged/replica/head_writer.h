#pragma once
// Where updates enter a chain: clients' writes and the name server's trims. The head detects
// retries (C6), checks what only it can refuse, gives the update its version, and reserves space.
// Missing or unreadable bytes never become zeros (B5).
//
// Thread: the loop's. Owner: Replication. Running writes belong to the pipeline's RequestWindows,
// which cancels them after this object is gone: no destructor in them may use its fields.

#include "common/async/background_tasks.h"
#include "storaged/replica/replica_repair.h"
#include "storaged/replica/write_pipeline.h"

namespace dfs {

class HeadWriter final {
 public:
  HeadWriter(const ReplicaParts& parts, SpaceReservations& reservations, WritePipeline& pipeline,
             ReplicaRepair& repair)
      : parts_(parts), reservations_(reservations), pipeline_(pipeline), repair_(repair) {}
  KJ_DISALLOW_COPY(HeadWriter);

  kj::Promise<WriteAnswer> write(RequestContext sender, kj::Own<Payload> payload);
  // REQUIRES: sums compared, fields within bounds, room in memory. Refusals: WRONG_EPOCH,
  // NOT_LIVE, WRONG_CLUSTER, NO_SPACE: nothing is done; STALE: below the window; CORRUPT: its old
  // bytes cannot be repaired yet; NO_BLOCK: lost and good bytes would have to share a unit (B5).
  // NOT_SUP: it is not plain and nothing is done; see StorageDaemon.update.
  // RO_FS: the block is cold, and needs its replicas first (Z6). AGAIN: it may be (Z9).
  // DISCONNECTED is thrown if the outcome is unknown: repeat it.
  Task<Errno> trim(RequestContext sender, BlockId block, BlockVersion expected, uint32_t length);
  // Cuts off an unreferenced tail (R7), as NodeControl.trim; RO_FS and exceptions as in write().

 private:
  Task<void> recordOutcome(RequestId request, kj::Promise<WriteAnswer> answer);
  Task<WriteAnswer> answerRetry(RequestContext sender, RequestId request, BlockId block);
  Task<WriteAnswer> writeOnce(RequestContext sender, kj::Own<Payload> payload);
  Task<WriteAnswer> writeLocked(RequestContext sender, kj::Own<Payload> payload);
  Errno checkReplicated(BlockId block);         // RO_FS, AGAIN
  Errno checkExtended(const Payload& payload);  // one that is not plain. NOT_SUP
  Task<Errno> repairAndApply(BlockWrite& write, const Payload& payload);
  // The references live in writeLocked().

  const ReplicaParts parts_;
  SpaceReservations& reservations_;
  WritePipeline& pipeline_;
  ReplicaRepair& repair_;
  BackgroundTasks tasks_{"work on updates ended"};
};

}  // namespace dfs
