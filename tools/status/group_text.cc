#include "tools/status/group_text.h"

#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"

#include <kj/string.h>

namespace dfs {

std::string groupSummary(const status::Group& group) {
  auto text = counted(group.members, "name server", "name servers") + ", ";
  if (!group.leader) return text + "no leader";
  text += *group.leader + " leads";
  return group.tolerates ? text + "; " + toleranceText(*group.tolerates) : text;
}

std::string toleranceText(uint32_t failures) {
  if (failures == 0) return "tolerates no further failure";
  return "tolerates " + counted(failures, "more failure", "more failures");
}

std::string memberRole(const status::NameServer& member) {
  auto role = member.leading ? "leader" : member.role.name();
  return role + (member.tieBreaker ? ", tie-breaker" : "");
}

std::string memberLag(const status::NameServer& member) {
  if (member.state == status::NameServerState::UNKNOWN) return "";
  if (member.state == status::NameServerState::UNREACHABLE) {
    // A new leader has only just begun to count.
    auto seconds = member.silentMs / 1000;
    return seconds == 0 ? "no reply" : "no reply for " + durationText(seconds);
  }
  return member.lagEntries == 0 ? "up to date"
                                : counted(member.lagEntries, "entry", "entries") + " behind";
}

std::string memberTable(const std::vector<status::NameServer>& members) {
  std::vector<Cells> rows{{"NAME", "ID", "ROLE", "STATE", "LAG", "ADDRESS"}};
  for (auto& member : members) {
    rows.push_back({member.name, std::to_string(member.member), memberRole(member),
                    member.state.name(), memberLag(member),
                    kj::strArray(member.addresses, ",").cStr()});
  }
  return tableText(std::move(rows));
}

}  // namespace dfs
