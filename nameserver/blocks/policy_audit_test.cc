// Method: the audit sees the writes of a real state machine, and only those chains that it asks for.

#include "nameserver/blocks/policy_audit.h"

#include "tests/support/nameserver/scan_by_hand.h"
#include "tests/support/nameserver/test_policy_world.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

template <typename Tree> struct AuditedTree : Tree {
  template <typename... Args> explicit AuditedTree(Args... args) : Tree(args...) {
    this->kv.beforeWrite = [this](auto table, auto key, auto& next) {
      audit->beforeWrite(table, key, next);
    };
    elect();
  }
  void elect() { audit.emplace(server->env.clock, this->q, cluster); }
  size_t scan() { return scanRequested(*audit, this->kv, world.scope); }
  bool isScanned(uint64_t ino) { return audit->isScanned(InodeId(ino), audit->scannedUpTo()); }
  Misplaced countOf(uint64_t ino) { return audit->countOf(InodeId(ino)); }

  SimWorld world{1};
  kj::Own<SimProcess> server = world.machine("name1").process("/data");
  sessions_test::FakeCluster cluster{this->q};
  std::optional<PolicyAudit> audit;
};

PolicyAudit::Counts modelledCounts(ModelledPolicies& w) {
  auto chains = w.q.view().chains;
  PolicyAudit::Counts counts;
  for (auto& [ino, file] : w.files) {
    auto& chain = chains.at(ChainId(file.chain));
    if (w.modelled(ino).accepts(chain.pool)) continue;
    std::map<uint64_t, StoragePolicy> owners;
    for (auto at : w.directoriesOf(ino)) owners[w.ownerOf(at)] = w.modelled(at);
    for (auto& [owner, policy] : owners) {
      if (policy.accepts(chain.pool)) continue;
      counts[InodeId(owner)].bytes += file.bytes;
      if (chain.replicas < (policy.replicas == 0 ? 2 : policy.replicas))
        counts[InodeId(owner)].underReplicatedBytes += file.bytes;
    }
  }
  return counts;
}

TEST(PolicyAudit, AgreesWithAModelAndIsNeverTooLowWhileItSaysScanned) {
  size_t withCounts = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    AuditedTree<ModelledPolicies> w(seed);
    w.setPolicy(kTop, kSafePolicy);  // so that the pools have a reason to exist
    w.setPolicy(kTop, std::nullopt);
    for (int i = 0; i < 250; ++i) {
      SCOPED_TRACE(kj::str("seed ", seed, " step ", i).cStr());
      // A pass that the change overtakes.
      ChainId chain(w.kUsualChain + w.random.below(4));
      w.audit->begin(chain);
      auto page = wholeChain(w.kv, chain);
      bool visitsFirst = w.random.below(2) == 0;
      if (visitsFirst) w.audit->visit(page).wait(w.world.scope);
      w.step();
      if (!visitsFirst) w.audit->visit(page).wait(w.world.scope);
      w.audit->finish(chain);
      if (i % 100 == 99) w.elect();

      auto expected = modelledCounts(w);
      for (auto& [directory, count] : expected) {
        if (!w.isScanned(directory.value)) continue;
        ASSERT_GE(w.countOf(directory.value).bytes, count.bytes);
        ASSERT_GE(w.countOf(directory.value).underReplicatedBytes, count.underReplicatedBytes);
      }
      if (w.random.below(3) == 0) continue;
      w.scan();
      ASSERT_TRUE(w.audit->isScanned(w.audit->scannedUpTo()));
      ASSERT_EQ(w.audit->counts(), expected);
      ASSERT_EQ(w.scan(), 0U);
      withCounts += expected.empty() ? 0 : 1;
    }
  }
  EXPECT_GT(withCounts, 250U);
}

TEST(PolicyAudit, ReadsNothingUntilThereIsAPolicy) {
  AuditedTree<PolicyWorld> w;
  w.writeOn(w.kUsualChain, w.create(kTop, "f").ino);
  auto page = wholeChain(w.kv, ChainId(w.kUsualChain));
  auto work = [&] {
    w.audit->beforeWrite(meta::Table::LINK, meta::key(2, 1, 3), nullptr);
    w.audit->begin(page.chain);
    w.audit->visit(page).wait(w.world.scope);
    w.audit->finish(page.chain);
    EXPECT_EQ(w.scan(), 0U);
    EXPECT_TRUE(w.isScanned(0));
  };
  EXPECT_EQ(w.kv.accessesOf(work), 0U);
}

TEST(PolicyAudit, ANewVolumeNeedsNoScanAndAStrayWriteOnlyThatOfItsChain) {
  AuditedTree<PolicyWorld> w;
  auto safe = w.policyDirectory("safe", kSafePolicy), fast = w.policyDirectory("fast", kFastPolicy);
  auto file = w.writeOn(w.kSafeChain, w.unnamedIn(safe));
  w.link(file, safe, "f");
  w.rename(safe, "f", w.mkdir(safe, "below").ino, "f");
  EXPECT_EQ(w.scan(), 0U);

  w.writeOn(w.kUsualChain, file);
  EXPECT_FALSE(w.isScanned(safe));
  EXPECT_TRUE(w.isScanned(fast));
  EXPECT_EQ(w.scan(), 1U);
  EXPECT_EQ(w.countOf(safe), (Misplaced{100, 100}));
}

TEST(PolicyAudit, FollowsTheReplicaCountsOfTheClusterAndOfChains) {
  AuditedTree<PolicyWorld> w;
  auto fast = w.policyDirectory("fast", kFastPolicy);
  w.writeOn(w.kUsualChain, w.create(fast, "f").ino);
  w.scan();
  EXPECT_EQ(w.countOf(fast), (Misplaced{100, 0}));
  w.setReplicas(3);
  EXPECT_FALSE(w.isScanned(fast));
  w.scan();
  EXPECT_EQ(w.countOf(fast), (Misplaced{100, 100}));
  w.putPool(w.kUsualChain, {}, 3);
  w.scan();
  EXPECT_EQ(w.countOf(fast), (Misplaced{100, 0}));
}

TEST(PolicyAudit, AFileThatLeavesAPolicyJustBeforeItsRemovalCountsForItsNewOne) {
  AuditedTree<PolicyWorld> w;
  auto from = w.policyDirectory("from", kSafePolicy), to = w.policyDirectory("to", kSafePolicy);
  w.writeOn(w.kUsualChain, w.create(from, "f").ino);
  w.scan();
  w.rename(from, "f", to, "f");
  w.setPolicy(from, std::nullopt);
  EXPECT_FALSE(w.isScanned(to));
  w.scan();
  EXPECT_EQ(w.countOf(to), (Misplaced{100, 100}));
}

TEST(PolicyAudit, FilesOfTheStateDirectoryCountOnceTheyLeaveIt) {
  AuditedTree<PolicyWorld> w;
  w.setPolicy(kTop, kSafePolicy);
  auto state = w.mkdir(kTop, ".dfs").ino;
  w.writeOn(w.kUsualChain, w.create(state, "f").ino);
  w.scan();
  EXPECT_TRUE(w.audit->counts().empty());
  w.rename(state, "f", kTop, "f");
  EXPECT_FALSE(w.isScanned(kTop));
  w.scan();
  EXPECT_EQ(w.countOf(kTop), (Misplaced{100, 100}));
}

}  // namespace
}  // namespace dfs
