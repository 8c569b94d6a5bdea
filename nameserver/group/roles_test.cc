// Who joins, leaves and votes. A group is written as one letter a member: v voter, s standby; capitals are unreachable for minutes.

#include "nameserver/group/roles.h"

#include "common/cluster/versions.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

MemberInfo memberCalled(MemberId id, const std::string& name) {
  return {id, name, {name + ":7400"}};
}

GroupFacts groupOf(const std::string& roles) {
  GroupFacts facts{{9}, 1, 1, kServedFormatMin, {}};
  for (MemberId id = 1; id <= roles.size(); ++id) {
    auto role = roles[id - 1];
    facts.configuration.members.push_back(memberCalled(id, "n" + std::to_string(id)));
    facts.configuration.members.back().voter = tolower(role) == 'v';
    facts.progress[id].reachable = islower(role);
    facts.progress[id].silentMs = islower(role) ? 0 : 600'000;
    facts.progress[id].pong.format = kServedFormatMin;
  }
  return facts;
}

std::string settle(GroupFacts facts) {
  // Each step, which must keep a quorum.
  std::string steps;
  while (auto next = nextConfiguration(facts)) {
    facts.configuration = *next;
    EXPECT_GE(failuresTolerated(facts), 0);
    steps += steps.empty() ? "" : " ";
    for (auto& member : next->members) steps += member.voter ? 'v' : 's';
    if (steps.size() > 100) break;
  }
  return steps;
}

TEST(Roles, TheVotersBecomeAnOddNumberOfHealthyMembers) {
  for (auto stable : {"v", "vs", "vsS", "vvv", "vvV", "vvvs", "vvVS", "vvvvv"}) {
    EXPECT_EQ(settle(groupOf(stable)), "") << stable;
  }
  EXPECT_EQ(settle(groupOf("vss")), "vvs vvv");
  EXPECT_EQ(settle(groupOf("vv")), "vs");
  EXPECT_EQ(settle(groupOf("vvvss")), "vvvvs vvvvv");
  EXPECT_EQ(settle(groupOf("vVvs")), "vvvv vsvv");
  EXPECT_EQ(settle(groupOf("vVvv")), "vsvv");
}

TEST(Roles, ANewMemberReplacesAnUnreachableNamesakeOnceItHasCaughtUp) {
  auto facts = groupOf("vVvs");
  facts.progress[2].silentMs = 3000;
  facts.configuration.members[3].name = "n2";
  facts.progress[4].resyncing = true;
  EXPECT_EQ(settle(facts), "");
  facts.progress[4].resyncing = false;
  EXPECT_EQ(settle(facts), "vvs vvv");
}

TEST(Roles, WhoCouldNotWorkAsAMemberIsRefused) {
  auto answer = [](const std::string& roles, const MemberInfo& member,
                   Origin origin = Origin::ELSEWHERE) {
    return mayJoin(groupOf(roles), {member, kServedFormatMin, origin}).err;
  };
  EXPECT_EQ(answer("vvv", memberCalled(20, "new")), Errno::OK);
  EXPECT_EQ(answer("vvv", memberCalled(20, "n2")), Errno::EXIST);
  EXPECT_EQ(answer("vVv", memberCalled(20, "n2")), Errno::OK);
  EXPECT_EQ(answer("vvvvvvv", memberCalled(20, "new")), Errno::REFUSED);
  EXPECT_EQ(answer("vVvvvvv", memberCalled(20, "n2")), Errno::OK);
  EXPECT_EQ(answer("v", memberCalled(20, "two\nlines")), Errno::INVAL);
  EXPECT_EQ(answer("v", memberCalled(20, "localhost")), Errno::REFUSED);
  EXPECT_EQ(answer("v", memberCalled(20, "localhost"), Origin::HERE), Errno::OK);
}

TEST(Roles, N7ANameServerOlderThanThePreviousReleaseCannotJoin) {
  auto facts = groupOf("v");
  facts.format = kServedFormatMin - 1;
  EXPECT_EQ(mayJoin(facts, {memberCalled(20, "new"), facts.format, Origin::ELSEWHERE}).err,
            Errno::REFUSED);
}

TEST(Roles, TheFormatRisesOnlyToWhatEveryMemberIsKnownToRead) {
  auto facts = groupOf("vvv");
  facts.progress[1].pong.format = facts.progress[2].pong.format = kNameStoreFormat + 1;
  EXPECT_EQ(upgradeFormat(facts), kServedFormatMin);
  facts.progress[3].pong.format = kNameStoreFormat + 1;
  EXPECT_EQ(upgradeFormat(facts), kNameStoreFormat);
  facts.progress[3].reachable = false;
  EXPECT_EQ(upgradeFormat(facts), kServedFormatMin);
}

TEST(Roles, N7OnlyReachableVotersThatReadAFormatCountTowardItsQuorum) {
  auto hasQuorum = [](const std::string& roles, const std::vector<MemberId>& older) {
    auto facts = groupOf(roles);
    for (auto id : older) facts.progress[id].pong.format = kServedFormatMin - 1;
    return hasQuorumThatReads(facts, kServedFormatMin);
  };
  EXPECT_TRUE(hasQuorum("v", {}));
  EXPECT_TRUE(hasQuorum("vs", {2}));
  EXPECT_TRUE(hasQuorum("vvv", {3}));
  EXPECT_TRUE(hasQuorum("vvV", {}));
  EXPECT_TRUE(hasQuorum("vvvvv", {4, 5}));
  EXPECT_FALSE(hasQuorum("vvv", {2, 3}));
  EXPECT_FALSE(hasQuorum("vvV", {2}));
  EXPECT_FALSE(hasQuorum("vvvs", {2, 3}));
  EXPECT_FALSE(hasQuorum("vvvvV", {3, 4}));
}

}  // namespace
}  // namespace dfs
