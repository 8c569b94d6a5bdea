#include "nameserver/access/machine_report.h"

#include "common/status/security.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kIdPrefixMin = 8;

std::string userText(const Restrictions& r) {
  return std::to_string(r.uid) + ":" + std::to_string(r.gid);
}

}  // namespace

Keyless keylessOf(const MachineFacts& facts) {
  Keyless keyless;
  for (auto& member : facts.group.configuration.members) {
    if (!facts.members.at(member.id)) keyless.nameServers.push_back("name server " + member.name);
  }
  for (auto& [id, node] : facts.view.nodes) {
    if (!node.machine) keyless.others.push_back("store " + node.name + " on " + node.host);
  }
  for (auto& session : facts.sessions) {
    if (!session.machine)
      keyless.others.push_back("client " + session.what + " on " + session.host);
  }
  return keyless;
}

bool runsServer(const MachineFacts& facts, const std::string& host) {
  return std::ranges::any_of(facts.view.nodes,
                             [&](auto& one) { return one.second.host == host; }) ||
         std::ranges::any_of(facts.group.configuration.members,
                             [&](auto& member) { return member.name == host; });
}

std::map<MachineId, std::string> unlistedServers(const MachineFacts& facts) {
  std::map<MachineId, std::string> unlisted;
  auto note = [&](const MachineId& id, const std::string& host) {
    if (id && !facts.machines.contains(id))
      unlisted.emplace(id, host.substr(0, kMachineNameBytesMax));
  };
  for (auto& [id, node] : facts.view.nodes) note(node.machine, node.host);
  for (auto& member : facts.group.configuration.members)
    note(facts.members.at(member.id), member.name);
  for (auto& session : facts.sessions) note(session.machine, session.host);
  return unlisted;
}

std::vector<MachineId> machinesCalled(const MachineFacts& facts, const std::string& nameOrId) {
  std::vector<MachineId> active;
  std::map<int64_t, MachineId> revoked;
  for (auto& [id, machine] : facts.machines) {
    bool byId = nameOrId.size() >= kIdPrefixMin && toString(id).startsWith(nameOrId);
    if (!byId && (nameOrId.empty() || machine.name != nameOrId)) continue;
    if (machine.revoked) {
      revoked[machine.revokedSec] = id;
    } else {
      active.push_back(id);
    }
  }
  if (active.empty() && !revoked.empty()) active.push_back(revoked.rbegin()->second);
  return active;
}

std::vector<MemberInfo> nameServersOn(const MachineFacts& facts, const MachineId& machine) {
  std::vector<MemberInfo> found;
  auto& record = facts.machines.at(machine);
  for (auto& member : facts.group.configuration.members) {
    // One that has been down since this leader started is known by its name alone.
    auto its = facts.members.at(member.id);
    bool byName = record.role == Role::SERVER && member.name == record.name;
    if (its ? its == machine : byName) found.push_back(member);
  }
  return found;
}

size_t chainsOnlyOn(const MachineFacts& facts, const MachineId& machine) {
  return std::ranges::count_if(facts.view.chains, [&](auto& chain) {
    bool there = false, elsewhere = false;
    for (auto& member : chain.second.members) {
      bool current =
          member.state == MemberState::SERVING || member.state == MemberState::LAST_SERVING;
      auto* node = facts.view.node(member.node);
      if (current && node != nullptr) (node->machine == machine ? there : elsewhere) = true;
    }
    return there && !elsewhere;
  });
}

std::string rightsText(Role role, const Restrictions& restrictions) {
  std::string text = role == Role::SERVER ? "server" : "client";
  if (!restrictions.path.empty()) text += ", only " + restrictions.path;
  if (restrictions.readOnly) text += ", read-only";
  if (restrictions.rootSquash) text += ", root squashed";
  if (restrictions.fixedUser) text += ", as " + userText(restrictions);
  return text;
}

std::string securityJson(const MachineFacts& facts, meta::AccessTables tables, int64_t nowSec) {
  std::map<MachineId, size_t> sessions;
  std::map<MachineId, std::vector<std::string>> stores;
  for (auto& session : facts.sessions) sessions[session.machine] += 1;
  for (auto& [id, node] : facts.view.nodes) stores[node.machine].push_back(node.name);
  status::Security security{.mode = tables.record().mode};
  for (auto& [id, machine] : facts.machines) {
    auto& r = machine.restrictions;
    security.machines.push_back({.id = id,
                                 .name = machine.name,
                                 .role = machine.role,
                                 .revoked = machine.revoked,
                                 .joined = status::timestamp(machine.joinedSec),
                                 .revokedAt = status::timestamp(machine.revokedSec),
                                 .inUse = facts.inUse.contains(id),
                                 .sessions = sessions[id],
                                 .stores = stores[id],
                                 .path = r.path.empty() ? std::nullopt : std::optional(r.path),
                                 .readOnly = r.readOnly,
                                 .rootSquash = r.rootSquash,
                                 .user = r.fixedUser ? std::optional(userText(r)) : std::nullopt});
  }
  auto keyless = keylessOf(facts);
  security.keyless = keyless.nameServers;
  security.keyless.insert(security.keyless.end(), keyless.others.begin(), keyless.others.end());
  if (auto authority = tables.authority()) security.authority = authority->subject().key;
  auto isOpen = [nowSec](auto& one) { return one.second.isOpen(nowSec); };
  security.invitations = std::ranges::count_if(tables.invitations(), isOpen);
  return toJson(security);
}

}  // namespace dfs
