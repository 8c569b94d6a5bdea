#include "nameserver/admin/damage_status.h"

#include "common/program/config.h"

namespace dfs {

void addDamageHealth(const GroupFacts& facts, int64_t nowSec, std::vector<HealthSentence>& all) {
  constexpr int64_t kRepairToldSec = 7 * 86'400;
  if (!facts.damage.empty()) {
    all.push_back({true, "NAMESERVER_DAMAGED", "on the name server, " + facts.damage,
                   "calls that need the damaged part fail with EIO, and no backup is made",
                   "the existing backups are kept", kLoneDamageAdvice, 0});
    all.back().hide(facts.damage);
  }
  if (facts.statesDiffer) {
    all.push_back(
        {true, "NAMESERVERS_DIFFER",
         "the name servers have different metadata, and no majority agrees",
         "one of them is damaged, and may give wrong names or attributes",
         "none is overwritten; they are compared again",
         "start the missing name servers, or add a third with `dfs join`; or, if you know "
         "which disk is bad, empty that data directory and run `dfs join` there",
         0});
  }
  for (auto& [id, repair] : facts.repairs) {
    auto member = facts.configuration.find(id);
    if (member == nullptr || repair.timeSec == 0 || nowSec - repair.timeSec > kRepairToldSec)
      continue;
    all.push_back(
        {false, "NAMESERVER_REPAIRED",
         member->name + " (name server) replaced its data from the others: " + repair.damage,
         "nothing was lost", "", "check its disk, and replace it if this happens again", 0, true,
         repair.timeSec});
    all.back().hide(repair.damage);
  }
}

status::Cluster refillStatus(Clock& clock, const std::string& name, const Refill& refill) {
  auto doing = std::string("it replaces its data from another name server");
  if (!refill.obstacle().empty()) doing += "; the last try failed: " + refill.obstacle();
  HealthSentence sentence{
      true,
      "NAMESERVER_DAMAGED",
      "on this name server, " + refill.damage().text,
      "it does not serve or vote",
      doing,
      "check its disk, and start the other name servers; if they cannot elect a "
      "leader without this one, run `dfs group recover`",
      clock.bootMs()};
  sentence.hide(refill.damage().text).hide(refill.obstacle());
  return {.version = versionText(),
          .health = describeHealth(clock, {sentence}),
          .nameservers = {{.name = name, .state = status::NameServerState::RESYNCING}}};
}

}  // namespace dfs
