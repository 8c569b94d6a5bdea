#pragma once
// Reports what runs on each machine of a secure cluster, for its administrator. These are pure
// functions of what the leader sees.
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

  std::map<MemberId, MachineId> members;
  // The id is zero if the member has not connected with a key.

  std::set<MachineId> inUse = {};
  // The machines with a session, store or name server that answers.
};

struct Keyless {
  std::vector<std::string> nameServers, others;  // Descriptions for people, such as "store host2".
};
Keyless keylessOf(const MachineFacts& facts);

bool runsServer(const MachineFacts& facts, const std::string& host);

std::map<MachineId, std::string> unlistedServers(const MachineFacts& facts);
// Returns the machines in use whose keys the cluster does not list, with their hosts (A3).

std::vector<MachineId> machinesCalled(const MachineFacts& facts, const std::string& nameOrId);
// Returns a revoked machine only if no other matches, and then the one that was revoked last.
std::vector<MemberInfo> nameServersOn(const MachineFacts& facts, const MachineId& machine);
size_t chainsOnlyOn(const MachineFacts& facts, const MachineId& machine);
// Counts the chains whose current replicas are all on that machine.

std::string rightsText(Role role, const Restrictions& restrictions);
// Returns a text such as "client, only /x, read-only".
std::string securityJson(const MachineFacts& facts, meta::AccessTables tables, int64_t nowSec);
// Returns the reply to Security.status.

}  // namespace dfs
