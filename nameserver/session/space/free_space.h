#pragma once
// Accounts for the space that is free or about to be. This serves statfs, and the expiry of
// history, which need not make the room that deletions are making anyway (P4).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.

#include "nameserver/session/quotas/quota_service.h"
#include "nameserver/session/space/expiry.h"
#include "nameserver/session/space/orphan_reaper.h"
#include "nameserver/session/space/tail_trimmer.h"

namespace dfs {

class FreeSpace {
 public:
  using Rpc = schema::Session;

  FreeSpace(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
            GracePeriod& grace, QuotaService& quotas, TailTrimmer& tails, OrphanReaper& reaper,
            const OldDataMeter& meter);
  KJ_DISALLOW_COPY(FreeSpace);

  Task<void> expireHistory();  // Starts at the end of the grace period, and never returns.
  std::vector<HealthSentence> health() { return expiry_.health(); }
  uint64_t bytesReclaimable();  // Returns the part of the used space that history would give up.
  Task<Errno> statfs(CallOrigin caller, Rpc::StatfsParams::Reader params,
                     Rpc::StatfsResults::Builder results);

 private:
  uint64_t bytesOfRemoved();
  // Returns an upper bound of the data that was removed or truncated, and is neither free nor in
  // the trash yet.

  Queries& queries_;
  Replicator& replicator_;
  Placement& cluster_;
  GracePeriod& grace_;
  QuotaService& quotas_;
  TailTrimmer& tails_;
  OrphanReaper& reaper_;
  const OldDataMeter& meter_;
  Expiry expiry_;
};

}  // namespace dfs
