#pragma once
// The gateways' PartLog, in /.dfs/parts, which records unfinished files (parts). Users of a gateway
// cannot see parts, so those of a gateway that has died expire like its uploads.
//
// Thread: the loop's.
// Owner: the gateway. The object outlives its promises, and the state outlives it.
// Errors: thrown as a Refusal.

#include "fuse-client/paths/parts.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

class PartRecords final : public PartLog {
 public:
  PartRecords(State& state, uint64_t lifeSec);
  // Installs itself as the PartLog of the state's TreeHost.

  ~PartRecords() override;
  KJ_DISALLOW_COPY(PartRecords);

  kj::Promise<void> add(PartRecord record) override;
  kj::Promise<void> remove(uint64_t mark) override;

  Task<void> removeExpiredParts(uint64_t trustedSec);
  // Each part has the lifetime that the gateway which made it has set. A part does not expire if
  // that lifetime exceeds `trustedSec`, or while the lock (turn.h) of its target is held.

 private:
  Task<void> removeIfAbandoned(PartRecord record);

  State& state_;
  const uint64_t lifeSec_;
};

}  // namespace dfs::gateway
