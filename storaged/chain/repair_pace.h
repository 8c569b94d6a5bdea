#pragma once
// When copying and scrubbing may use this store (H5): always while clients leave it alone, else in the first part of every four seconds.
//
// The parts go by the clock on the wall, so that they fall together on all stores: a client's write passes several.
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
  // percent: of the time, 1 to 100. served: requests of clients so far.
  KJ_DISALLOW_COPY(RepairPace);

  Task<void> turn() { return within(100); }           // before each local read
  Task<void> conversionTurn() { return within(50); }  // no redundancy depends on it
  using Transfer = kj::Own<kj::Promise<void>>;
  Task<Transfer> transferTurn(uint32_t bytes);
  // Held while a block is copied or rebuilt; null on an idle store. Few are under way at once, and none
  // begins in the last quarter of the part, so that they end with it. One that hangs stops counting.

 private:
  bool isThrottled();
  Task<void> within(uint32_t percentOfPart);

  Clock& clock_;
  const uint32_t percent_;
  kj::Function<uint64_t()> served_;
  uint64_t lookedMs_ = 0, seen_ = 0;  // bootMs; what `served` said then
  uint64_t busyUntilMs_ = 0;
  bool isLoadKnown_ = false;  // not in the first half second after a pause
  Admission transfers_{2 * uint64_t{kBlockBytes}, UINT32_MAX};
};

}  // namespace dfs
