#pragma once
// Records in the Raft log whether the block scan has found damaged or under-replicated files (R10).
// A new leader goes on warning of them until its own scan has seen every chain.
//
// Thread: the loop's. Owner: Leader, for one term; the constructor's arguments outlive it.

#include "common/async/background_tasks.h"
#include "nameserver/blocks/damage_audit.h"
#include "nameserver/blocks/policy_audit.h"
#include "nameserver/meta/safety_records.h"

namespace dfs {

class FindingsKeeper {
 public:
  FindingsKeeper(Clock& clock, Queries& queries, Replicator& replicator, DamageAudit& damage,
                 PolicyAudit& policies);
  KJ_DISALLOW_COPY(FindingsKeeper);

  void addHealth(std::vector<HealthSentence>& all);
  // Adds FILES_DAMAGED and POLICY_NOT_MET for what only an earlier leader has found so far.

 private:
  ScanFindings ownFindings();
  void forgetRechecked();
  Task<void> record();
  Task<void> recordForever();

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  DamageAudit& damage_;
  PolicyAudit& policies_;
  ScanFindings inherited_;
  BackgroundTasks tasks_{"the findings of the block scan are no longer recorded"};
};

}  // namespace dfs
