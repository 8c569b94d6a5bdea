#include "nameserver/group/roles.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kVoterReplacedAfterMs = 60'000;  // by a standby
constexpr size_t kMemberNameBytesMax = 255;

bool standsInPlaceOf(const MemberInfo& newer, const MemberInfo& older) {
  // A voter is not new: it may merely have been given the address of one that is off.
  auto ours = callableFromAnywhere(newer.addresses), theirs = callableFromAnywhere(older.addresses);
  bool sameAddress =
      std::find_first_of(theirs.begin(), theirs.end(), ours.begin(), ours.end()) != theirs.end();
  return newer.id != older.id && (newer.name == older.name || (sameAddress && !newer.voter));
}

bool isWellFormed(const MemberInfo& member) {
  auto isLine = [](const std::string& text) {
    return std::none_of(text.begin(), text.end(), [](unsigned char c) { return c < ' '; });
  };
  return member.id != 0 && !member.name.empty() && member.name.size() <= kMemberNameBytesMax &&
         isLine(member.name) && isLine(member.http) && !member.addresses.empty() &&
         std::all_of(member.addresses.begin(), member.addresses.end(), isLine);
}

Configuration withVote(const Configuration& configuration, MemberInfo member, bool voter) {
  member.voter = voter;
  return configuration.with(member);
}

const MemberInfo* replacedMember(const GroupFacts& facts) {
  auto& members = facts.configuration.members;
  for (auto older = members.begin(); older != members.end(); ++older) {
    auto replaces = [&](auto& newer) {
      return standsInPlaceOf(newer, *older) && facts.of(newer).fit();
    };
    if (!facts.of(*older).reachable && std::any_of(older + 1, members.end(), replaces))
      return &*older;
  }
  return nullptr;
}

const MemberInfo* weakestVoter(const GroupFacts& facts) {
  const MemberInfo* weakest = nullptr;
  auto strength = [&facts](const MemberInfo& member) {
    auto& progress = facts.of(member);
    auto silence = progress.reachable ? 0 : progress.silentMs + 1;
    return std::tuple(UINT64_MAX - silence, progress.fit(), !member.tieBreaker);
  };
  for (auto& member : facts.configuration.members) {
    if (!member.voter || member.id == facts.leader) continue;
    if (weakest == nullptr || strength(member) <= strength(*weakest)) weakest = &member;
  }
  return weakest;
}

}  // namespace

std::optional<Configuration> nextConfiguration(const GroupFacts& facts) {
  auto& now = facts.configuration;
  if (auto replaced = replacedMember(facts)) return now.without(replaced->id);
  std::vector<MemberInfo> ready;
  std::copy_if(now.members.begin(), now.members.end(), std::back_inserter(ready),
               [&facts](auto& member) { return !member.voter && facts.of(member).fit(); });
  auto weakest = weakestVoter(facts);
  bool lost = weakest != nullptr && facts.of(*weakest).silentMs > kVoterReplacedAfterMs;
  if (now.voters() % 2 == 0) {
    // An even number tolerates no more failures than one voter less, and has more that can fail.
    return lost || ready.empty() ? withVote(now, *weakest, false) : withVote(now, ready[0], true);
  }
  if (ready.size() >= (lost ? 1 : 2)) return withVote(now, ready[0], true);
  return std::nullopt;
}

GroupAnswer mayJoin(const GroupFacts& facts, const Applicant& applicant) {
  auto& member = applicant.member;
  if (!isWellFormed(member)) {
    return {Errno::INVAL, "a member needs a name and an address without control characters"};
  }
  if (applicant.format < std::max(facts.format, kServedFormatMin)) {
    return {Errno::REFUSED, "the cluster's metadata has format " + std::to_string(facts.format) +
                                ", which " + member.name +
                                " cannot read; install a newer DFS there"};
  }
  if (!applicant.localStore.empty() && facts.configuration.find(member.id) == nullptr) {
    return {Errno::REFUSED,
            "the store " + applicant.localStore +
                " advertises only an address that other machines cannot reach, so it could not "
                "follow a leader there. Start it with --listen 0.0.0.0:PORT first"};
  }
  auto next = facts.configuration.with(member);
  next.group = UINT64_MAX;
  size_t staying = 0;
  for (auto& one : next.members) {
    if (applicant.origin == Origin::ELSEWHERE && onlyItCalls(one.addresses)) {
      return {Errno::REFUSED, "the name server " + one.name + " advertises only " +
                                  one.addresses.at(0) +
                                  ", which other machines cannot reach. Start it with --listen "
                                  "0.0.0.0:PORT, or with --advertise HOST:PORT as others reach it"};
    }
    bool replaced = standsInPlaceOf(member, one);
    if (replaced && facts.of(one).reachable) {
      return {Errno::EXIST,
              "the name server " + one.name + " at " + one.addresses.at(0) +
                  " is running under this name or address; choose another --id and --listen"};
    }
    staying += replaced ? 0 : 1;
  }
  if (staying > kGroupMembersMax || encode(next).size() == 0) {
    return {Errno::REFUSED,
            "the group is full (" + std::to_string(kGroupMembersMax) +
                " members, or very long names); remove one with `dfs group remove`"};
  }
  return {};
}

GroupAnswer mayRemove(const GroupFacts& facts, MemberId id) {
  auto member = facts.configuration.find(id);
  if (member == nullptr)
    return {Errno::NO_ENT, "there is no such member; `dfs group ls` lists them"};
  auto rest = facts;
  rest.configuration = facts.configuration.without(id);
  auto& others = rest.configuration.members;
  if (others.empty()) return {Errno::BUSY, member->name + " is the only name server"};
  bool hasSuccessor =
      std::any_of(others.begin(), others.end(), [&](auto& m) { return facts.of(m).fit(); });
  bool hasQuorum = rest.configuration.voters() == 0 || failuresTolerated(rest) >= 0;
  if (!hasQuorum || (id == facts.leader && !hasSuccessor)) {
    return {
        Errno::BUSY,
        "without " + member->name +
            " the group would have no quorum; bring back or remove the unreachable members first"};
  }
  auto left = others.size();
  return {Errno::OK, "without " + member->name + " the group has " + std::to_string(left) +
                         (left == 1 ? " name server" : " name servers") +
                         (left < 3 ? " and no automatic failover" : "") +
                         ". To use that machine again, run `dfs join` there, or empty the name "
                         "server's data directory"};
}

int failuresTolerated(const GroupFacts& facts) {
  int working = 0;
  for (auto& member : facts.configuration.members) {
    auto& progress = facts.of(member);
    bool works = member.id == facts.leader || (progress.reachable && progress.pong.works());
    working += member.voter && works;
  }
  return working - static_cast<int>(facts.configuration.quorum());
}

uint32_t commonFormat(const GroupFacts& facts) {
  auto common = UINT32_MAX;
  for (auto& member : facts.configuration.members) {
    auto& progress = facts.of(member);
    common = std::min(common, progress.reachable ? progress.pong.format : 0);
  }
  return std::max(common, facts.format);
}

uint32_t upgradeFormat(const GroupFacts& facts) {
  return std::min(commonFormat(facts), kNameStoreFormat);
}

bool hasQuorumThatReads(const GroupFacts& facts, uint32_t format) {
  auto reads = [&](const MemberInfo& member) {
    auto& progress = facts.of(member);
    return member.voter && progress.reachable && progress.pong.format >= format;
  };
  return std::cmp_greater_equal(std::ranges::count_if(facts.configuration.members, reads),
                                facts.configuration.quorum());
}

}  // namespace dfs
