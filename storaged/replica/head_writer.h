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
  // AGAIN: the block may be cold (Z9). The answer may also name a WriteDetour.
  // DISCONNECTED is thrown if the outcome is unknown: repeat it.
  Task<WriteAnswer> trim(RequestContext sender, BlockId block, BlockVersion expected,
                         uint32_t length);
  // Cuts off an unreferenced tail (R7), as NodeControl.trim; RESTORE_REPLICAS and exceptions as in write().

 private:
  Task<void> recordOutcome(RequestId request, kj::Promise<WriteAnswer> answer);
  Task<WriteAnswer> answerRetry(RequestContext sender, RequestId request, BlockId block);
  Task<WriteAnswer> writeOnce(RequestContext sender, kj::Own<Payload> payload);
  Task<WriteAnswer> writeLocked(RequestContext sender, kj::Own<Payload> payload);
  WriteAnswer checkReplicated(BlockId block);     // RESTORE_REPLICAS, AGAIN
  bool canApplyExtended(const Payload& payload);  // one that is not plain
  Task<Errno> repairAndApply(BlockWrite& write, const Payload& payload);
  // The references live in writeLocked().

  const ReplicaParts parts_;
  SpaceReservations& reservations_;
  WritePipeline& pipeline_;
  ReplicaRepair& repair_;
  BackgroundTasks tasks_{"work on updates ended"};
};

}  // namespace dfs
