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
  // REQUIRES: the checksums are verified, the fields are within bounds, and the payload has room in
  // memory.
  // Errors:
  //   - WRONG_EPOCH, NOT_LIVE, WRONG_CLUSTER or NO_SPACE means that nothing was done.
  //   - STALE means that the request is below its session's window.
  //   - CORRUPT means that the block's old bytes cannot be repaired yet.
  //   - NO_BLOCK means that lost and good bytes would have to share a unit (B5).
  //   - AGAIN means that the block may be cold, with a manifest yet to be recovered (Z9).
  // The answer may also name a WriteDetour. Throws DISCONNECTED if the outcome is unknown. The
  // client must then repeat the write.
  Task<WriteAnswer> trim(RequestContext sender, BlockId block, BlockVersion expected,
                         uint32_t length);
  // Implements NodeControl.trim, which cuts off an unreferenced tail (R7). The detour
  // RESTORE_REPLICAS and exceptions are as in write().

 private:
  Task<void> recordOutcome(RequestId request, kj::Promise<WriteAnswer> answer);
  Task<WriteAnswer> answerRetry(RequestContext sender, RequestId request, BlockId block);
  Task<WriteAnswer> writeOnce(RequestContext sender, kj::Own<Payload> payload);
  Task<WriteAnswer> writeLocked(RequestContext sender, kj::Own<Payload> payload);
  WriteAnswer checkReplicated(BlockId block);
  // Answers RESTORE_REPLICAS if the block is cold, and AGAIN if it may be.
  bool canApplyExtended(const Payload& payload);  // Applies to an update that is not a plain write.
  Task<Errno> repairAndApply(BlockWrite& write, const Payload& payload);
  // The reference arguments live in writeLocked().

  const ReplicaParts parts_;
  SpaceReservations& reservations_;
  WritePipeline& pipeline_;
  ReplicaRepair& repair_;
  BackgroundTasks tasks_{"work on updates ended"};
};

}  // namespace dfs
