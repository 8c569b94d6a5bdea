#pragma once
// Decides when copying and scrubbing may use this store (H5). They always may while clients leave
// the store idle, and otherwise only in the first part of every four seconds.
//
// These parts follow the wall clock, so that they coincide on all stores, because a client's write
// passes through several stores.
//
// Thread: the loop's. Owner: Server.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/limits.h"
#include "storaged/chain/admission.h"

#include <kj/function.h>

namespace dfs {

class RepairPace {
 public:
  RepairPace(Clock& clock, uint32_t percent, kj::Function<uint64_t()> served)
      : clock_(clock), percent_(percent), served_(kj::mv(served)) {}
  // `percent` is the share of the time that repairs get, from 1 to 100. `served` returns the number
  // of client requests so far.
  KJ_DISALLOW_COPY(RepairPace);

  Task<void> turn() { return within(100); }  // Await this before each local read.
  Task<void> conversionTurn() { return within(50); }
  // Conversions get only half of the part, because no redundancy depends on them.
  using Transfer = kj::Own<kj::Promise<void>>;
  Task<Transfer> transferTurn(uint32_t bytes);
  // Hold the result while a block is copied or rebuilt. It is null on an idle store. Few transfers
  // are under way at once, and none begins in the last quarter of the part, so that they end with
  // the part. A transfer that hangs stops counting towards the limit.

 private:
  bool isThrottled();
  Task<void> within(uint32_t percentOfPart);

  Clock& clock_;
  const uint32_t percent_;
  kj::Function<uint64_t()> served_;
  uint64_t lookedMs_ = 0, seen_ = 0;
  // When `served` was last called (bootMs), and what it returned.
  uint64_t busyUntilMs_ = 0;
  bool isLoadKnown_ = false;  // False in the first half second after a pause in repairs.
  Admission transfers_{2 * uint64_t{kBlockBytes}, UINT32_MAX};
};

}  // namespace dfs
