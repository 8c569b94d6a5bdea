#pragma once
// What status says of damage to the name servers' own data (N12, N13). Pure.

#include "nameserver/admin/group_status.h"
#include "nameserver/group/refill.h"

namespace dfs {

inline constexpr const char* kLoneDamageAdvice =
    "No other name server is known to have the metadata. Check the disk, keep a copy of the data "
    "directory, and restore the newest backup with `dfs load`; `dfs rescue` copies files out. If "
    "there are other name servers, empty the data directory and run `dfs join` instead";

void addDamageHealth(const GroupFacts& facts, int64_t nowSec, std::vector<HealthSentence>& all);
// As the leader sees it: NAMESERVER_DAMAGED, NAMESERVERS_DIFFER, and the notice NAMESERVER_REPAIRED.

status::Cluster refillStatus(Clock& clock, const std::string& name, const Refill& refill);
// Of a member that is closed for its damage: NAMESERVER_DAMAGED.

}  // namespace dfs
