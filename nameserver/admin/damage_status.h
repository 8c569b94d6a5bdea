#pragma once
// What the status reports about damage to the name servers' own data (N12, N13). Pure functions.

#include "nameserver/admin/group_status.h"
#include "nameserver/group/refill.h"

namespace dfs {

inline constexpr const char* kLoneDamageAdvice =
    "No other name server is known to have the metadata. Check the disk, keep a copy of the data "
    "directory, and restore the newest backup with `dfs load`; `dfs rescue` copies files out. If "
    "there are other name servers, empty the data directory and run `dfs join` instead";

void addDamageHealth(const GroupFacts& facts, int64_t nowSec, std::vector<HealthSentence>& all);
// Adds NAMESERVER_DAMAGED, NAMESERVERS_DIFFER and the notice NAMESERVER_REPAIRED, as the leader
// sees them.

status::Cluster refillStatus(Clock& clock, const std::string& name, const Refill& refill);
// Returns the status of a member that does not serve because its data is damaged. It reports
// NAMESERVER_DAMAGED.

}  // namespace dfs
