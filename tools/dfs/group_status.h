#pragma once
// What Admin.status says of the group of name servers, as text.
//
// Thread: main's.

#include "tools/dfs/verb.h"
#include "tools/files/report.h"

#include <nlohmann/json_fwd.hpp>

namespace dfs {

nlohmann::json groupStatus(ClusterClient& cluster);
// The status, with or without a leader. Throws if the name server is too old to form a group.

bool lacksLeader(const nlohmann::json& status);    // then it describes nothing but the name servers
void requireLeader(const nlohmann::json& status);  // throws (unreachable) with the reason

std::string groupSummary(const nlohmann::json& status);
// "3 name servers, host1 leads; tolerates 1 more failure"
std::string memberRole(const nlohmann::json& member);  // "leader", "voter, tie-breaker"
std::string memberLag(const nlohmann::json& member);   // "12 entries behind", "silent for 3 s"

}  // namespace dfs
