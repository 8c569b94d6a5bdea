#pragma once
// Accounts for the space that is free or about to be: for statfs, and for the expiry of history,
// which need not make the room that deletions are making anyway (P4).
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

  Task<void> expireHistory();  // for ever, from the end of the grace period
  std::vector<HealthSentence> health() { return expiry_.health(); }
  uint64_t bytesReclaimable();  // of the used space, what history would give up
  Task<Errno> statfs(CallOrigin caller, Rpc::StatfsParams::Reader params,
                     Rpc::StatfsResults::Builder results);

 private:
  uint64_t bytesOfRemoved();
  // An upper bound of what was removed or truncated, and is neither free nor trash yet.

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
