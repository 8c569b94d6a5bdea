#include "nameserver/blocks/findings_keeper.h"

#include "common/async/retry.h"
#include "common/cluster/versions.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kRecordFindingsMs = 500;

}  // namespace

FindingsKeeper::FindingsKeeper(Clock& clock, Queries& queries, Replicator& replicator,
                               DamageAudit& damage, PolicyAudit& policies)
    : clock_(clock),
      queries_(queries),
      replicator_(replicator),
      damage_(damage),
      policies_(policies) {
  auto store = queries_.store();
  inherited_ = meta::scanFindings(store);
  tasks_.add(recordForever());
}

ScanFindings FindingsKeeper::ownFindings() {
  auto lacksReplicas = [](const auto& one) { return one.second.underReplicatedBytes != 0; };
  return {damage_.hasDamagedFiles(), std::ranges::any_of(policies_.counts(), lacksReplicas)};
}

void FindingsKeeper::forgetRechecked() {
  if (inherited_.hasDamagedFiles && damage_.hasSeenAllChains()) inherited_.hasDamagedFiles = false;
  if (inherited_.hasUnderReplicatedFiles && policies_.hasSeenAllChains())
    inherited_.hasUnderReplicatedFiles = false;
}

void FindingsKeeper::addHealth(std::vector<HealthSentence>& all) {
  constexpr const char* kRechecking = "this name server compares all files with the stores again";
  forgetRechecked();
  auto own = ownFindings();
  if (inherited_.hasDamagedFiles && !own.hasDamagedFiles) {
    all.insert(all.begin(),
               {true, "FILES_DAMAGED",
                "the previous leader found damaged files: some data has no readable replica",
                "reading the lost parts fails (Input/output error)", kRechecking,
                "list the files with `dfs lost ls`", 0});
  }
  if (inherited_.hasUnderReplicatedFiles && !own.hasUnderReplicatedFiles) {
    std::erase_if(all, [](const auto& one) { return one.code == "POLICY_NOT_MET"; });  // a notice
    all.push_back({false, "POLICY_NOT_MET",
                   "the previous leader found files with fewer replicas than their policy asks for",
                   "they survive fewer failures than their directory promises", kRechecking,
                   "wait until `dfs policy ls` names the directories", 0});
  }
}

Task<void> FindingsKeeper::record() {
  forgetRechecked();
  auto next = ownFindings();
  next.hasDamagedFiles |= inherited_.hasDamagedFiles;
  next.hasUnderReplicatedFiles |= inherited_.hasUnderReplicatedFiles;
  auto store = queries_.store();
  if (next == meta::scanFindings(store) || !store.isFinalized()) co_return;
  auto command = newCommand(clock_.wallTime());
  auto findings = command->getRoot<schema::Command>().getDo().initSetFindings();
  findings.setHasDamagedFiles(next.hasDamagedFiles);
  findings.setHasUnderReplicatedFiles(next.hasUnderReplicatedFiles);
  co_await replicator_.propose(kj::mv(command));
}

Task<void> FindingsKeeper::recordForever() {
  for (;;) {
    co_await clock_.sleep(kRecordFindingsMs);
    co_await attempt(kj::Promise<void>(record()));  // after a failure the next round tries again
  }
}

}  // namespace dfs
