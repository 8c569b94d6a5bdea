#pragma once
// The gateways' PartLog, in /.dfs/parts. Their users cannot see parts, so those of a gateway that has died expire like its uploads.
//
// Thread: the loop's. Owner: the gateway; it outlives its promises, and the state outlives it. Errors: refusals.

#include "fuse-client/paths/parts.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

class PartRecords final : public PartLog {
 public:
  PartRecords(State& state, uint64_t lifeSec);  // it becomes the log of the state's host
  ~PartRecords() override;
  KJ_DISALLOW_COPY(PartRecords);

  kj::Promise<void> add(PartRecord record) override;
  kj::Promise<void> remove(uint64_t mark) override;

  Task<void> removeExpiredParts(uint64_t trustedSec);
  // Each has the lifetime that its maker gave it; none expires with one above trustedSec, or while its target's turn is held.

 private:
  Task<void> removeIfAbandoned(PartRecord record);

  State& state_;
  const uint64_t lifeSec_;
};

}  // namespace dfs::gateway
