#include "tools/dfs/group_status.h"

#include "common/program/command_failure.h"
#include "common/text/time_text.h"

#include <nlohmann/json.hpp>

namespace dfs {

nlohmann::json groupStatus(ClusterClient& cluster) {
  auto status = cluster.status();
  if (!status.contains("group"))
    failCommand(kExitFailed, "this name server is too old for that: upgrade and restart it");
  return status;
}

bool lacksLeader(const nlohmann::json& status) {
  return status.contains("group") && status["chains"].empty();
}

void requireLeader(const nlohmann::json& status) {
  if (!lacksLeader(status)) return;
  auto& issues = status["health"]["issues"];
  auto why = issues.empty() ? "the name servers have no leader" : issues[0].value("what", "");
  failCommand(kExitUnreachable, why + "; `dfs status` says more");
}

std::string groupSummary(const nlohmann::json& status) {
  auto& group = status["group"];
  size_t members = group["members"];
  auto text = std::to_string(members) + (members == 1 ? " name server, " : " name servers, ");
  if (group["leader"].is_null()) return text + "no leader";
  text += group["leader"].get<std::string>() + " leads";
  if (group["tolerates"].is_null()) return text;  // only the leader knows
  size_t tolerates = group["tolerates"];
  text += "; tolerates ";
  if (tolerates == 0) return text + "no further failure";
  return text + std::to_string(tolerates) + (tolerates == 1 ? " more failure" : " more failures");
}

std::string memberRole(const nlohmann::json& member) {
  auto role = member.value("leading", false) ? "leader" : member.value("role", "?");
  return member.value("tieBreaker", false) ? role + ", tie-breaker" : role;
}

std::string memberLag(const nlohmann::json& member) {
  auto state = member.value("state", "");
  if (state == "unreachable" && member["silentMs"].is_number()) {
    // A new leader has only just begun to count.
    auto seconds = member["silentMs"].get<uint64_t>() / 1000;
    return seconds == 0 ? "no reply" : "no reply for " + durationText(seconds);
  }
  if (state == "unknown" || !member["lagEntries"].is_number()) return "";
  uint64_t lag = member["lagEntries"];
  return lag == 0 ? "up to date" : entriesText(lag) + " behind";
}

}  // namespace dfs
