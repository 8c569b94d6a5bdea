#include "common/base/identity.h"

namespace dfs {

Role Roster::roleOf(const MachineId& id) const {
  auto found = machines.find(id);
  return found == machines.end() ? Role::NONE : found->second.role;
}

std::string shortId(const MachineId& id) {
  return {toString(id).cStr(), 8};
}

const char* roleText(Role role) {
  switch (role) {
    case Role::SERVER:
      return "server";
    case Role::CLIENT:
      return "client";
    case Role::RESTRICTED:
      return "restricted";
    case Role::REVOKED:
      return "revoked";
    default:
      return "unknown";
  }
}

const char* modeText(SecurityMode mode) {
  if (mode == SecurityMode::OPEN) return "open";
  return mode == SecurityMode::CONVERTING ? "converting" : "closed";
}

Restrictions fromWire(schema::Restrictions::Reader r) {
  return {InodeId(r.getSubtree()),
          asString(r.getPath()),
          r.getReadOnly(),
          r.getRootSquash(),
          r.getFixedUser(),
          r.getUid(),
          r.getGid()};
}

void toWire(const Restrictions& restrictions, schema::Restrictions::Builder b) {
  b.setSubtree(restrictions.subtree.value);
  b.setPath(asBytes(restrictions.path));
  b.setReadOnly(restrictions.readOnly);
  b.setRootSquash(restrictions.rootSquash);
  b.setFixedUser(restrictions.fixedUser);
  b.setUid(restrictions.uid);
  b.setGid(restrictions.gid);
}

Roster fromWire(schema::Roster::Reader r) {
  Roster roster{r.getMode(), {}, asString(r.getTokenHash())};
  for (auto one : r.getMachines()) {
    roster.machines[fromWire(one.getId())] = {one.getRole(), one.getName()};
  }
  return roster;
}

void toWire(const Roster& roster, schema::Roster::Builder b) {
  b.setMode(roster.mode);
  b.setTokenHash(asBytes(roster.tokenHash));
  auto list = b.initMachines(static_cast<uint32_t>(roster.machines.size()));
  uint32_t i = 0;
  for (auto& [id, machine] : roster.machines) {
    auto to = list[i++];
    toWire(id, to.initId());
    to.setRole(machine.role);
    to.setName(machine.name);
  }
}

}  // namespace dfs
