#pragma once
// Keeps the holes in block map entries consistent with the stores (Q9). The two differ after the
// writes of a mount that died before its commit or that lies, and in files from before format 9.
//
// Thread: the loop's. Owner: Sessions, for one term. The constructor's arguments outlive it.
// Invariant: a unit is corrected only if two answers of the stores contradict the block map entry.
// Unless the block is shared, these answers lie further apart than a writer takes to commit (Y4). A
// corrected entry is compared again, so a correction that has raced with a commit does not last.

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

  bool distrusts(SessionId id, schema::Command::Reader command);
  // Returns whether the command is a file's commit that needs review(): one by a restricted session
  // under a quota.
  Task<void> review(schema::Publish::Builder publish);
  // Drops from a distrusted commit the new holes that the stores do not have, and has the file's
  // other holes compared soon. The commit outlives the call.
  kj::Promise<void> visit(const ScanPage& page) override;
  Task<bool> checkSome();
  // Does one bounded step. Returns false if the caller should pause before the next.

 private:
  using RowId = std::pair<InodeId, uint64_t>;
  struct StoredHoles {
    std::map<BlockId, HoleMap> told;
    std::set<ChainId> silent;  // The chains that did not answer, and are worth asking again.
  };
  struct Suspect {
    std::optional<HoleMap> seen;  // The holes that the stores reported earlier.
    uint64_t dueMs = 0;
  };
  struct Sweep {
    uint64_t dueMs = 0;
    uint64_t next = 0;   // The index of the next block map entry.
    bool again = false;  // The file was committed since the sweep began.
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

  // Both maps are bounded. The next block scan finds what does not fit.
  std::map<RowId, Suspect> suspects_;
  std::map<InodeId, Sweep> sweeps_;
  RowId suspectCursor_;
  InodeId sweepCursor_;
};

}  // namespace dfs
