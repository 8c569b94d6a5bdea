#pragma once
// Decides which members may join or leave the group, and which of them vote (N8). These are pure
// functions of what the leader sees.

#include "common/net/address.h"
#include "nameserver/group/repair_files.h"
#include "nameserver/raft/raft_replicator.h"

#include <optional>

namespace dfs {

struct GroupAnswer {
  // The reply of the methods of schema::Group.
  Errno err = Errno::OK;
  std::string text = {};
};

struct GroupFacts {
  Configuration configuration;  // Has this member's current record, even if the log has another.
  MemberId self = 0;
  MemberId leader = 0;
  uint32_t format = 0;  // The committed metadata format.
  std::map<MemberId, MemberProgress> progress;
  // Has every member. A follower knows only the field `reachable` of the others.

  bool committed = true;          // The configuration is committed.
  bool linksAreImpaired = false;  // The links from this member to all others are impaired.
  std::map<MemberId, Repair> repairs = {};  // The last repair of each member.
  bool statesDiffer = false;
  // The members' metadata differs, and no majority agrees on one state (N13).

  std::string damage = {};  // The damage despite which this member serves, because it is alone.

  const MemberProgress& of(const MemberInfo& member) const { return progress.at(member.id); }
};

struct Applicant {
  MemberInfo member;
  uint32_t format = 0;  // The highest metadata format that the applicant can read.
  Origin origin = Origin::HERE;
  std::string localStore = {};
  // The name of a store that advertises no address at which the applicant could reach it, if any.
};

std::optional<Configuration> nextConfiguration(const GroupFacts& facts);
// Returns the next step towards a configuration without replaced members, and with the largest odd
// number of voters that the healthy members allow. Returns nothing if no change is needed.

GroupAnswer mayJoin(const GroupFacts& facts, const Applicant& applicant);
GroupAnswer mayRemove(const GroupFacts& facts, MemberId member);

int failuresTolerated(const GroupFacts& facts);
// Returns how many more voters may fail. The result is negative if there is no quorum.

uint32_t commonFormat(const GroupFacts& facts);
// Returns the highest format that all members are known to read.

uint32_t upgradeFormat(const GroupFacts& facts);
// Returns the format that `dfs upgrade finalize` would set.

bool hasQuorumThatReads(const GroupFacts& facts, uint32_t format);

}  // namespace dfs
