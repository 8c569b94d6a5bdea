#pragma once
// Runs the leader's upkeep that no client waits for: trimming, reaping, expiry, counting, and
// scheduled snapshots.
//
// Thread: the loop's. Owner: Leader, for one term. The constructor's arguments outlive this object.
// Invariant: nothing runs in the grace period (S5), and clients get at least half of the time.

#include "nameserver/session/quotas/quota_service.h"
#include "nameserver/session/snapshots/snapshot_fence.h"
#include "nameserver/session/snapshots/snapshot_service.h"
#include "nameserver/session/space/free_space.h"
#include "nameserver/session/space/hole_audit.h"

namespace dfs {

class BackgroundWork final : private kj::TaskSet::ErrorHandler {
 public:
  struct Parts {
    GracePeriod& grace;
    SnapshotFence& snapshotFence;
    TailTrimmer& tails;
    HoleAudit& holes;
    OrphanReaper& reaper;
    FreeSpace& freeSpace;
    QuotaService& quotas;
    SnapshotService& snapshots;
  };
  BackgroundWork(Clock& clock, const Parts& parts, OldDataMeter& oldData);
  KJ_DISALLOW_COPY(BackgroundWork);

  kj::Promise<void> failed() { return failed_.addBranch(); }
  // Throws if any upkeep fails, after which the process must end.

 private:
  Task<void> repeat(kj::Function<kj::Promise<bool>()> step);
  // `step` yields true if there is more to do.

  void taskFailed(kj::Exception&& exception) override;

  Clock& clock_;
  const Parts parts_;
  kj::PromiseFulfillerPair<void> failure_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> failed_ = failure_.promise.fork();
  kj::TaskSet tasks_{*this};
};

}  // namespace dfs
