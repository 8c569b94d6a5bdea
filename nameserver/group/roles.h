#pragma once
// Who may join or leave the group, and who votes (N8). Pure functions of what the leader sees.

#include "common/net/address.h"
#include "nameserver/group/repair_files.h"
#include "nameserver/raft/raft_replicator.h"

#include <optional>

namespace dfs {

struct GroupAnswer {
  // As the methods of schema::Group answer.
  Errno err = Errno::OK;
  std::string text = {};
};

struct GroupFacts {
  Configuration configuration;  // with this member's current record, also if the log has another
  MemberId self = 0;
  MemberId leader = 0;
  uint32_t format = 0;                          // that is committed
  std::map<MemberId, MemberProgress> progress;  // of every member; a follower knows `reachable`
  bool committed = true;                        // the configuration
  bool linksAreImpaired = false;                // from this member to all others
  std::map<MemberId, Repair> repairs = {};      // the last of each member
  bool statesDiffer = false;                    // and no majority says whose is right (N13)
  std::string damage = {};                      // that this member, being alone, serves with

  const MemberProgress& of(const MemberInfo& member) const { return progress.at(member.id); }
};

struct Applicant {
  MemberInfo member;
  uint32_t format = 0;  // the highest that it can read
  Origin origin = Origin::HERE;
  std::string localStore =
      {};  // one that announces no address at which the applicant could call it
};

std::optional<Configuration> nextConfiguration(const GroupFacts& facts);
// One step towards an odd number of voters, as many as there are healthy members for, and without members that were replaced.

GroupAnswer mayJoin(const GroupFacts& facts, const Applicant& applicant);
GroupAnswer mayRemove(const GroupFacts& facts, MemberId member);

int failuresTolerated(const GroupFacts& facts);  // further ones; negative: there is no quorum
uint32_t commonFormat(const GroupFacts& facts);  // the highest that all are known to read
uint32_t upgradeFormat(const GroupFacts& facts);  // `dfs upgrade finalize` would raise it to this.
bool hasQuorumThatReads(const GroupFacts& facts, uint32_t format);

}  // namespace dfs
