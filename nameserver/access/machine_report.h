#pragma once
// What runs on each machine of a secure cluster, for its administrator. Pure functions of what the leader sees.
//
// Thread: the loop's.

#include "common/base/outcome.h"
#include "nameserver/group/roles.h"
#include "nameserver/meta/access.h"
#include "nameserver/meta/queries.h"

namespace dfs {

struct MachineFacts {
  std::map<MachineId, meta::MachineRecord> machines;
  View view;
  std::vector<SessionInfo> sessions;
  GroupFacts group;
  std::map<MemberId, MachineId> members;  // zero: it has not connected with a key
  std::set<MachineId> inUse = {};         // by a session, store or name server that answers
};

struct Keyless {
  std::vector<std::string> nameServers, others;  // "store host2", for people
};
Keyless keylessOf(const MachineFacts& facts);

bool runsServer(const MachineFacts& facts, const std::string& host);

std::map<MachineId, std::string> unlistedServers(
    const MachineFacts& facts);  // with their hosts (A3)

std::vector<MachineId> machinesCalled(const MachineFacts& facts, const std::string& nameOrId);
// Revoked ones only if no other matches, and then the one revoked last.
std::vector<MemberInfo> nameServersOn(const MachineFacts& facts, const MachineId& machine);
size_t chainsOnlyOn(const MachineFacts& facts, const MachineId& machine);
// Those whose every current replica is on that machine.

std::string rightsText(Role role, const Restrictions& restrictions);  // "client, /x, read-only"
std::string securityJson(const MachineFacts& facts, meta::AccessTables tables, int64_t nowSec);
// As Security.status.

}  // namespace dfs
