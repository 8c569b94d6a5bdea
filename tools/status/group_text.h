#pragma once
// The group of name servers as text.
//
// Thread: any; values only.

#include "common/status/cluster.h"

namespace dfs {

std::string groupSummary(const status::Group& group);
// "3 name servers, host1 leads; tolerates 1 more failure"

std::string toleranceText(uint32_t failures);              // "tolerates no further failure"
std::string memberRole(const status::NameServer& member);  // "leader", "voter, tie-breaker"
std::string memberLag(const status::NameServer& member);  // "12 entries behind", "no reply for 3 s"

std::string memberTable(const std::vector<status::NameServer>& members);
// The output of `dfs group ls`.

}  // namespace dfs
