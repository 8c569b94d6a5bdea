#pragma once
// Keeps the holes in rows true to the stores (Q9). They differ after the writes of a mount that died
// before its commit or that lies, and in files from before format 9.
//
// Thread: the loop's. Owner: Sessions, for one term; what it is given outlives it.
// Invariant: a unit is corrected only if two answers of the stores contradict the row. Unless the
// block is shared, they lie further apart than a writer takes to commit (Y4). A corrected row is
// compared again, so a correction that has raced with a commit does not last.

#include "nameserver/blocks/block_visitor.h"
#include "nameserver/session/base/stamper.h"
#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/leases/watches.h"
#include "nameserver/session/quotas/quota_admission.h"

namespace dfs {

class HoleAudit final : public BlockVisitor {
 public:
  HoleAudit(Env& env, Queries& queries, Replicator& replicator, StoreAccess& cluster,
            Stamper& stamper, SessionTable& sessions, LeaseService& leases, Watches& watches,
            QuotaAdmission& quotas)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        stamper_(stamper),
        sessions_(sessions),
        leases_(leases),
        watches_(watches),
        quotas_(quotas) {}
  KJ_DISALLOW_COPY(HoleAudit);

  bool distrusts(SessionId id, schema::Command::Reader command);  // only ever a commit
  Task<void> review(schema::Publish::Builder publish);
  // Of such a commit, which outlives the call: drops the new holes that the stores do not have, and
  // has the file's other holes compared soon.
  kj::Promise<void> visit(const ScanPage& page) override;
  Task<bool> checkSome();  // one bounded step; false: rest before the next

 private:
  using RowId = std::pair<InodeId, uint64_t>;
  struct StoredHoles {
    std::map<BlockId, HoleMap> told;
    std::set<ChainId> silent;  // worth asking again
  };
  struct Suspect {
    std::optional<HoleMap> seen;  // at the stores
    uint64_t dueMs = 0;
  };
  struct Sweep {
    uint64_t dueMs = 0;
    uint64_t next = 0;   // row
    bool again = false;  // there was a commit since it began
  };
  struct Correction {
    InodeId ino;
    RowInfo row;
  };

  void suspectIfOther(RowId id, const meta::RowRecord& row, const HoleMap& stored);
  void sweepSoon(InodeId ino);
  void sweepSome();
  std::map<RowId, Suspect> takeDue();
  Task<StoredHoles> askStores(std::set<BlockId> blocks);
  Task<void> correct(std::vector<Correction> corrections);
  uint64_t now() { return env_.clock.bootMs(); }

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  StoreAccess& cluster_;
  Stamper& stamper_;
  SessionTable& sessions_;
  LeaseService& leases_;
  Watches& watches_;
  QuotaAdmission& quotas_;

  // Both are bounded; the next scan finds what does not fit.
  std::map<RowId, Suspect> suspects_;
  std::map<InodeId, Sweep> sweeps_;
  RowId suspectCursor_;
  InodeId sweepCursor_;
};

}  // namespace dfs
