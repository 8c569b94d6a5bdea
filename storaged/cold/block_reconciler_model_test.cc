// Method: each seed draws a state of one block, its fragments and the cluster. What a
// reconciliation makes of it is compared with rules Z7 to Z9, which are restated here.

#include "storaged/cold/block_reconciler.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class ReconcilerModel : public ReconcilerFixture {
 protected:
  // Generations of the block are numbered from 0, and become cold at versions 2, 4 and 6.
  static constexpr size_t kGenerations = 3;
  static uint64_t tagOf(size_t generation) { return 2 * generation + 2; }

  struct Placed {
    uint32_t node;
    uint8_t position;
    size_t generation;
    bool isSealed, isStale, isReachable;
  };
  struct Scenario {
    BlockId block;
    std::vector<Encoding> generations = {};
    std::vector<Placed> fragments = {};
    uint64_t version = 0;  // 0: the chain lacks the block
    std::optional<size_t> manifest = {};
    bool isStripeReachable = true, canSync = true;
  };

  ReconcilerModel() { addTarget(6, 0); }  // store 3 is a source

  Scenario arrange(uint64_t seed) {
    SimRandom random(seed);
    Scenario s{BlockId(kChain, seed)};
    for (size_t i = 0; i < kGenerations; ++i)
      s.generations.emplace_back(BlockVersion{5, tagOf(i)}, kCode, s.block, 2 * kUnitBytes);
    size_t usual = random.below(kGenerations);
    if (auto kind = random.below(3); kind == 0) {
      s.manifest = random.chance(70) ? usual : random.below(kGenerations);
      s.version = tagOf(*s.manifest);
      putManifest(s.generations[*s.manifest]);
    } else if (kind == 1) {
      s.version = random.between(1, 7);
      putReplicas(s.generations[0], {5, s.version});
    }
    for (auto& member : stripe().members) {
      member.isStale = random.chance(15);
      bool online = view.nodes[member.node].online = random.chance(90);
      s.isStripeReachable &= online;
      if (random.chance(25)) continue;
      Placed one{static_cast<uint32_t>(member.node.value),
                 member.position,
                 random.chance(80) ? usual : random.below(kGenerations),
                 random.chance(65),
                 member.isStale,
                 online};
      putFragment(s.generations[one.generation], one.node, one.position,
                  one.isSealed ? kSealed : kUnsealed);
      s.fragments.push_back(one);
    }
    fates[s.block] = static_cast<BlockFate>(random.chance(50) ? 0 : random.between(1, 2));
    isLeaderAnswering = random.chance(90);
    s.canSync = random.chance(90);
    answerAll();
    if (!s.canSync) refuse(1, Call::SYNC_CHAIN);
    stripe().manifestsLostAt = random.chance(10) ? chain.epoch : 0;
    setSecondMember(random.chance(80) ? MemberState::SERVING : MemberState::OFFLINE);
    return s;
  }

  static size_t reachablePositions(const Scenario& s, size_t generation, bool onlyValidSeals) {
    Positions found;
    for (const auto& one : s.fragments) {
      bool counts = !onlyValidSeals || (one.isSealed && !one.isStale);
      if (one.generation == generation && one.isReachable && counts) found.set(one.position);
    }
    return found.count();
  }
  bool isReleasedByLeader(const Scenario& s) {
    if (s.version != 0 || !isLeaderAnswering) return false;
    bool wasHere =
        stripe().manifestsLostAt == 0 && std::ranges::any_of(s.fragments, [](const Placed& one) {
          return one.isSealed && one.isReachable;
        });
    return fates[s.block] == BlockFate::FREED || (fates[s.block] == BlockFate::KEPT && wasHere);
  }
  std::optional<size_t> expectedManifest(const Scenario& s) {
    if (s.version == 0 && (!isLeaderAnswering || isReleasedByLeader(s))) return std::nullopt;
    auto manifest = s.manifest;
    for (size_t i = 0; i < kGenerations; ++i) {
      if (tagOf(i) > s.version && reachablePositions(s, i, true) >= kCode.data) manifest = i;
    }
    return manifest;
  }
  std::string reasonToDelete(const Scenario& s, const Placed& one) {  // empty: there is none
    auto manifest = expectedManifest(s);
    if (isReleasedByLeader(s)) return "released";
    if (one.node == 3 && fragmentAt(6, s.generations[one.generation])) return "moved";
    auto isPassed = allServing(
        [&](uint32_t node) { return stateAt(node, s.block).at.version > tagOf(one.generation); });
    if (manifest != one.generation && isPassed && isSynced(s.block) && s.canSync &&
        (manifest || chain.servingCount() == 2))
      return "superseded";
    if (manifest && isLeaderAnswering && fates[s.block] == BlockFate::FREED &&
        s.isStripeReachable && reachablePositions(s, *manifest, false) < kCode.data)
      return "undecodable";
    return "";
  }

  void check(const Scenario& s) {
    auto manifest = expectedManifest(s);
    if (manifest) {
      EXPECT_TRUE(hasManifest(s.generations[*manifest]));
      seen["recovered"] += manifest != s.manifest;
    } else if (s.version == 0) {
      EXPECT_TRUE(isAbsent(s.block));
    } else {
      auto version = stateAt(1, s.block).at;
      EXPECT_TRUE(hasReplicas(s.generations[0], version) && version.version >= s.version);
    }
    bool hasLaterLeftover = false;
    for (const auto& one : s.fragments) {
      hasLaterLeftover |= manifest && one.generation > *manifest;
      if (auto now = fragmentAt(one.node, s.generations[one.generation])) {
        bool maySeal = manifest == one.generation && s.canSync;
        EXPECT_TRUE(now->sealedIn == 0 || one.isSealed || maySeal) << one.node;
        EXPECT_FALSE(one.isReachable && isReleasedByLeader(s)) << one.node;
      } else {
        auto reason = reasonToDelete(s, one);
        EXPECT_NE(reason, "") << "store " << one.node << " has lost its fragment";
        ++seen[reason];
      }
    }
    if (manifest && reachablePositions(s, *manifest, false) >= kCode.data && !hasLaterLeftover &&
        s.isStripeReachable && s.canSync && stripe().manifestsLostAt == 0) {
      EXPECT_EQ(sealedHolders(s.generations[*manifest]), (Nodes{4, 5, 6}));
      ++seen["healed"];
    }
  }

  std::map<std::string, size_t> seen;
};

TEST_F(ReconcilerModel, EveryDeletionSealAndRecoveryFollowsFromTheRules) {
  for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    auto scenario = arrange(seed);
    reconcile(scenario.block);
    check(scenario);
  }
  for (const auto* outcome :
       {"released", "moved", "superseded", "undecodable", "recovered", "healed"})
    EXPECT_GT(seen[outcome], 0U) << outcome;
}

}  // namespace
}  // namespace dfs::cold_test
