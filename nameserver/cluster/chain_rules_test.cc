#include "nameserver/cluster/chain_rules.h"

#include <gtest/gtest.h>
#include <kj/debug.h>

#include <algorithm>
#include <random>

namespace dfs {
namespace {

constexpr auto S = MemberState::SERVING;
constexpr auto Y = MemberState::SYNCING;
constexpr auto W = MemberState::WAITING;
constexpr auto O = MemberState::OFFLINE;
constexpr auto L = MemberState::LAST_SERVING;

ChainInfo chainOf(std::vector<ChainMember> members, uint64_t epoch = 5) {
  return {ChainId(1), epoch, 2, kj::mv(members)};
}
ChainMember member(uint64_t id, MemberState state, uint64_t servedFrom = 0) {
  return {NodeId(id), state, servedFrom};
}
ChainReports reports(std::vector<Presence> presences) {
  ChainReports all;
  for (size_t i = 0; i < presences.size(); ++i) all[NodeId(i + 1)] = {presences[i], false, false};
  return all;
}
const auto A = Presence::ALIVE;
const auto R = Presence::RESTARTED;
const auto U = Presence::UNKNOWN;
const auto G = Presence::GONE;

TEST(ChainRules, NothingChangesWhileAllAreAliveOrInDoubt) {
  auto chain = chainOf({member(1, S, 1), member(2, S, 1)});
  EXPECT_EQ(nextChain(chain, reports({A, U})), chain);
  EXPECT_EQ(nextChain(chain, reports({U, U})), chain);
}

TEST(ChainRules, ASilentMemberGoesOfflineAndReturnsOnlyThroughSyncing) {
  auto chain = chainOf({member(1, S, 1), member(2, S, 1)});
  chain = nextChain(chain, reports({G, A}));
  EXPECT_EQ(chain, chainOf({member(2, S, 1), member(1, O)}, 6));
  auto back = reports({A, A});
  back[NodeId(1)].asksToServe = true;  // too early: it is not syncing
  chain = nextChain(chain, back);
  EXPECT_EQ(chain, chainOf({member(2, S, 1), member(1, Y)}, 7));
  chain = nextChain(chain, back);
  EXPECT_EQ(chain, chainOf({member(2, S, 1), member(1, S, 1)}, 8));
}

TEST(ChainRules, TheLastServingMemberIsWaitedForAndNothingOlderIsPromoted) {
  auto chain = chainOf({member(2, S, 1), member(1, Y)});
  chain = nextChain(chain, reports({A, G}));
  EXPECT_EQ(chain, chainOf({member(2, L, 1), member(1, W)}, 6));
  EXPECT_EQ(nextChain(chain, reports({A, G})), chain);
  chain = nextChain(chain, reports({A, A}));
  EXPECT_EQ(chain, chainOf({member(2, S, 1), member(1, Y)}, 7));
}

TEST(ChainRules, ARestartMovesTheEpochAndTheOtherServesOn) {
  auto chain = chainOf({member(1, S, 1), member(2, S, 1)});
  EXPECT_EQ(nextChain(chain, reports({R, A})), chainOf({member(2, S, 1), member(1, Y)}, 6));
  auto waiting = chainOf({member(2, S, 1), member(3, Y), member(1, W)});
  EXPECT_EQ(nextChain(waiting, reports({R, A, A})).epoch, 6u);
}

TEST(ChainRules, ALoneMemberThatRestartsServesAtOnceAndIsUnbrokenOnlyWithItsMemory) {
  auto chain = chainOf({member(1, S, 2)});
  auto report = reports({R});
  EXPECT_EQ(nextChain(chain, report), chainOf({member(1, S, 2)}, 6));
  report[NodeId(1)].sinceChanged = true;
  EXPECT_EQ(nextChain(chain, report), chainOf({member(1, S, 6)}, 6));
}

TEST(ChainRules, WhenAllRestartedTheOneThatKeptItsMemoryIsChosenHoweverTheyComeBack) {
  auto chain = chainOf({member(1, S, 1), member(2, S, 1)});
  auto report = reports({R, U});
  report[NodeId(1)].sinceChanged = true;
  chain = nextChain(chain, report);
  EXPECT_EQ(chain, chainOf({member(1, L, 0), member(2, L, 1)}, 6));  // nobody serves in doubt
  EXPECT_EQ(nextChain(chain, reports({A, U})), chain);
  // The other kept its memory: it is the one, though its number is higher.
  EXPECT_EQ(nextChain(chain, reports({A, R})), chainOf({member(2, S, 1), member(1, Y)}, 7));
  // The other never comes: what was published had been synced on this one too.
  EXPECT_EQ(nextChain(chain, reports({A, G})), chainOf({member(1, S, 7), member(2, O)}, 7));
}

TEST(ChainRules, OfSeveralWholeMembersTheUnbrokenAndThenTheLowestNumberServes) {
  auto chain = chainOf({member(1, L, 1), member(2, L, 0)});
  EXPECT_EQ(nextChain(chain, reports({A, A})), chainOf({member(1, S, 1), member(2, Y)}, 6));
  chain = chainOf({member(2, L, 1), member(1, L, 1), member(3, L, 1)});
  EXPECT_EQ(nextChain(chain, reports({A, A, G})),
            chainOf({member(1, S, 1), member(2, Y), member(3, O)}, 6));
}

TEST(ChainRules, OfEqualsTheOneThatHasNotBeenAwayServes) {
  auto back = reports({A, A});
  back[NodeId(1)].incarnation = 20;
  back[NodeId(2)].incarnation = 10;
  auto chain = chainOf({member(1, L, 1), member(2, L, 1)});
  EXPECT_EQ(nextChain(chain, back), chainOf({member(2, S, 1), member(1, Y)}, 6));
}

ChainReports comparing(std::vector<Presence> presences) {
  auto all = reports(kj::mv(presences));
  for (auto& [id, report] : all) report.canCompare = true;
  return all;
}

TEST(ChainRules, WhenAllHaveLostTheirMemoryTheFirstComparesWithTheOthersBeforeItServes) {
  auto chain = chainOf({member(1, L, 0), member(2, L, 0)});
  // Not before the view tells where the other one is.
  EXPECT_EQ(nextChain(chain, comparing({A, R})), chainOf({member(1, L, 0), member(2, L, 0)}, 6));
  chain = nextChain(chain, comparing({A, A}));
  EXPECT_EQ(chain, chainOf({member(1, Y), member(2, L, 0)}, 6));
  // If either goes, the other one waits for it (C17), and may then serve alone.
  auto waiting = chainOf({member(1, L, 0), member(2, L, 0)}, 7);
  EXPECT_EQ(nextChain(chain, comparing({A, G})), waiting);
  EXPECT_EQ(nextChain(chain, comparing({G, A})), waiting);
  auto impatient = comparing({G, A});
  impatient[NodeId(2)].mayServeAlone = true;
  auto alone = chainOf({member(2, S, 7), member(1, O)}, 7);
  alone.latecomers = {{NodeId(1), 7}};
  EXPECT_EQ(nextChain(chain, impatient), alone);
  auto done = comparing({A, A});
  done[NodeId(1)].asksToServe = true;
  EXPECT_EQ(nextChain(chain, done), chainOf({member(1, S, 7), member(2, Y)}, 7));
  // A member that has kept its memory is whole.
  auto unbroken = chainOf({member(1, L, 0), member(2, L, 1)});
  EXPECT_EQ(nextChain(unbroken, comparing({A, A})), chainOf({member(2, S, 1), member(1, Y)}, 6));
}

TEST(ChainRules, ALatecomerAmongTheLastServingKeepsItsRecordUnlessTheChainResumesWithIt) {
  auto chain = chainOf({member(1, L, 0), member(2, L, 0)});
  chain.latecomers = {{NodeId(1), 3}};
  auto next = [&chain](const std::vector<Presence>& presences) {
    auto all = comparing(presences);
    for (auto& [id, report] : all) report.mayServeAlone = true;
    return nextChain(chain, all);
  };
  EXPECT_EQ(next({G, G}), chain);
  EXPECT_EQ(next({G, A}).latecomers, chain.latecomers);
  // The other one leads the comparison, which may overwrite its replicas.
  EXPECT_EQ(next({A, A}).members[0], member(2, Y));
  EXPECT_EQ(next({A, A}).latecomers, chain.latecomers);
  EXPECT_EQ(next({A, G}).latecomers, (std::vector<Latecomer>{{NodeId(2), 6}}));
}

TEST(ChainRules, ThoseThatWereStoppedCleanlyServeTogether) {
  auto chain = chainOf({member(1, L, 0), member(2, L, 0), member(3, L, 0)});
  auto all = comparing({A, R, G});
  all[NodeId(1)].untouched = true;
  EXPECT_EQ(nextChain(chain, all).servingCount(), 0u);
  all[NodeId(2)].untouched = true;
  EXPECT_EQ(nextChain(chain, all), chainOf({member(1, S, 6), member(2, S, 6), member(3, O)}, 6));
}

TEST(ChainRules, WhenWhatServedLastIsGivenUpTheOthersMayServe) {
  auto chain = chainOf({member(2, L, 1), member(1, W)});
  EXPECT_EQ(nextChain(chain, reports({A, G})), chain);
  chain = withAllThatIsLeft(chain);
  EXPECT_EQ(chain, chainOf({member(2, L, 0), member(1, L, 0)}, 6));
  EXPECT_EQ(nextChain(chain, reports({A, G})), chainOf({member(1, S, 7), member(2, O)}, 7));
  auto serving = chainOf({member(2, S, 1), member(1, W)});
  EXPECT_EQ(withAllThatIsLeft(serving), serving);
}

TEST(ChainRules, WhatIsSyncedInAnEpochThatJustEndedIsNotTaken) {
  auto chain = chainOf({member(1, S, 1), member(2, S, 1), member(3, Y)});
  auto report = reports({G, A, A});
  report[NodeId(3)].asksToServe = true;
  EXPECT_EQ(nextChain(chain, report), chainOf({member(2, S, 1), member(3, Y), member(1, O)}, 6));
}

struct Machine {
  // A world beside the rules: who truly holds every acknowledged write. `writes` of a member counts
  // what it has; an acknowledged write is one more on each serving member, and needs all of them
  // running and none of them restarted since the chain last moved.
  explicit Machine(uint64_t seed) : random(seed) {
    size_t count = 1 + random() % 4;
    canCompare = random() % 2 == 0;
    chain = {ChainId(1), 1, static_cast<uint8_t>(count), {}};
    for (size_t i = 1; i <= count; ++i) {
      chain.members.push_back({NodeId(i), MemberState::SERVING, 1});
      nodes[NodeId(i)] = {};
    }
  }

  struct Node {
    bool up = true;
    Presence presence = Presence::ALIVE;
    bool restarted = false;  // and not yet registered
    bool memoryLost = false;
    uint64_t writes = 0;
  };

  void write() {
    bool possible = chain.servingCount() != 0;
    for (auto& m : chain.members) {
      auto& n = nodes[m.node];
      if (m.state == S) possible = possible && n.up && !n.restarted;
    }
    if (!possible) return;
    acknowledged += 1;
    for (auto& m : chain.members) {
      if (m.state == S) nodes[m.node].writes = acknowledged;
    }
  }

  void event() {
    auto pick = nodes.begin();
    std::advance(pick, random() % nodes.size());
    auto& n = pick->second;
    switch (random() % 6) {
      case 0:
        n.up = false;
        if (n.presence == Presence::ALIVE) n.presence = Presence::UNKNOWN;
        break;
      case 1:
        if (!n.up) n.presence = Presence::GONE;
        break;
      case 2:
        if (n.up) break;
        n.up = n.restarted = true;
        n.memoryLost |= random() % 2 == 0;
        break;
      case 3:
        for (auto& [id, any] : nodes) any.presence = Presence::UNKNOWN;  // a new leader
        break;
      case 4:
        if (n.up && !n.restarted) n.presence = Presence::ALIVE;
        break;
      default:
        write();
        break;
    }
  }

  void step(bool syncs) {
    ChainReports all;
    for (auto& [id, n] : nodes) {
      bool registers = n.up && n.restarted && random() % 2 == 0;
      MemberReport report{n.presence, false, false};
      if (registers) {
        report = {Presence::RESTARTED, n.memoryLost, false};
        n.restarted = n.memoryLost = false;
        n.presence = Presence::ALIVE;
      } else if (n.up && syncs && chain.stateOf(id) != nullptr) {
        report.asksToServe = KJ_ASSERT_NONNULL(chain.stateOf(id)) == Y;
      }
      report.canCompare = canCompare;
      report.untouched = chain.stateOf(id).orDefault(O) == L && random() % 4 == 0;
      report.mayServeAlone = random() % 8 == 0;
      report.hasCompared = n.up && syncs && random() % 2 == 0;
      all[id] = report;
    }
    auto before = chain;
    chain = nextChain(before, all);
    check(before, all);
    for (auto& m : chain.members) {
      if (m.state == S && KJ_ASSERT_NONNULL(before.stateOf(m.node)) == Y) {
        nodes[m.node].writes = acknowledged;  // synced
      }
    }
  }

  void check(const ChainInfo& before, const ChainReports& all) {
    ASSERT_TRUE(chain == before || chain.epoch == before.epoch + 1);
    size_t syncing = 0;
    size_t last = 0;
    int rank = 0;
    for (auto& m : chain.members) {
      syncing += m.state == Y;
      last += m.state == L;
      int own = m.state == S ? 0 : m.state == Y ? 1 : 2;
      ASSERT_GE(own, rank);
      rank = own;
      auto was = KJ_ASSERT_NONNULL(before.stateOf(m.node));
      if (m.state == S) {
        ASSERT_TRUE(was == S || was == L || was == Y);
        ASSERT_NE(m.servedFrom, 0u);
        ASSERT_LE(m.servedFrom, chain.epoch);
        if (was != Y) {
          ASSERT_EQ(nodes[m.node].writes, acknowledged) << "an older one serves";
        }
        if (all.at(m.node).sinceChanged) ASSERT_EQ(m.servedFrom, chain.epoch);
      }
    }
    ASSERT_LE(syncing, 1u);
    ASSERT_TRUE((chain.servingCount() != 0) != (last != 0));
    bool doubt = syncing != 0;  // it is being compared
    bool here = false;
    for (auto& m : chain.members) {
      if (m.state != L) continue;
      doubt |= all.at(m.node).presence == Presence::UNKNOWN;
      doubt |= canCompare && all.at(m.node).presence == Presence::RESTARTED;
      here |= all.at(m.node).presence == Presence::ALIVE;
    }
    auto lone = loneMember(chain, all);
    bool awaitsSecond = canCompare && lone && !all.at(lone).mayServeAlone;
    ASSERT_FALSE(here && !doubt && !awaitsSecond) << "a whole member is there and the chain waits";
    checkLatecomers(before, all);
  }

  void checkLatecomers(const ChainInfo& before, const ChainReports& all) {
    for (auto& late : before.latecomers) {
      if (all.at(late.node).hasCompared) continue;
      ASSERT_NE(chain.latecomer(late.node), nullptr);
      ASSERT_FALSE(takesUpdates(KJ_ASSERT_NONNULL(chain.stateOf(late.node))));
    }
    if (!canCompare || before.servingCount() != 0 || chain.servingCount() != 1) return;
    // One that serves on its own word must have kept its memory, or leave a record of the others.
    auto first = *std::ranges::find(before.members, chain.members[0].node, &ChainMember::node);
    auto& report = all.at(first.node);
    bool isTrusted = report.untouched || (first.servedFrom != 0 && !report.sinceChanged);
    if (isTrusted || (first.state == Y && report.asksToServe)) return;
    for (auto& m : before.members) {
      if ((m.state != L && m.state != Y) || m.node == first.node) continue;
      ASSERT_TRUE(report.mayServeAlone);
      ASSERT_NE(chain.latecomer(m.node), nullptr);
      ASSERT_EQ(chain.latecomer(m.node)->epoch, chain.epoch);
    }
  }

  std::mt19937_64 random;
  bool canCompare = false;
  ChainInfo chain;
  std::map<NodeId, Node> nodes;
  uint64_t acknowledged = 0;
};

TEST(ChainRules, AnyHistoryKeepsWhatWasAcknowledgedAndEndsWithAllServing) {
  // Method: random deaths, restarts, silences and new leaders against a model that knows which
  // member has every acknowledged write; then all are started and sync.
  for (uint64_t seed = 1; seed <= 3000 && !testing::Test::HasFatalFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Machine machine(seed);
    for (int i = 0; i < 120 && !testing::Test::HasFatalFailure(); ++i) {
      machine.event();
      if (machine.random() % 2 == 0) machine.step(machine.random() % 2 == 0);
    }
    for (int i = 0; i < 60; ++i) {
      for (auto& [id, n] : machine.nodes) {
        if (!n.up) n.up = n.restarted = true;
        if (!n.restarted) n.presence = Presence::ALIVE;
      }
      machine.step(true);
    }
    ASSERT_EQ(machine.chain.servingCount(), machine.nodes.size());
  }
}

}  // namespace
}  // namespace dfs
