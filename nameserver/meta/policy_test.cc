// Storage policies in the state machine: their records, borders, clones and relocations.

#include "nameserver/meta/policy.h"

#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/snapshots/directory_settings.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "tests/support/nameserver/test_policy_world.h"

#include <kj/encoding.h>

namespace dfs {
namespace {

struct CopyingWorld : PolicyWorld {
  using PolicyWorld::PolicyWorld;

  Errno cloneAll(uint64_t from, uint64_t to, bool anyPool = false, uint64_t snapshot = 0) {
    auto fill = [&](auto d) {
      auto clone = d.initClone();
      clone.setFrom(from);
      clone.setTo(to);
      clone.setCount(1);
      clone.setSize(100);
      clone.setAnyPool(anyPool);
      clone.setSnapshot(snapshot);
    };
    return run(fill).err;
  }
  Errno relocate(uint64_t ino, const RowInfo& row, uint64_t size = 0) {
    auto fill = [&](auto d) {
      auto moved = d.initPublish();
      moved.setIno(ino);
      moved.setSize(size);
      toWire(row, moved.initRows(1)[0]);
      toWire(now, moved.initMtime());
      moved.setSetMtime(true);
      moved.setTellsHoles(true);
      moved.setRelocates(true);
    };
    return run(fill).err;
  }
  uint64_t takeSnapshot() {
    auto fill = [](auto d) {
      d.initChangeSnapshots().setDirectory(kTop);
      d.getChangeSnapshots().initCreate().setName(bytesOf("s"));
    };
    return run(fill).count;
  }
  void seal(uint64_t directory) {  // session 100 is its receiver
    MirrorInfo mirror{.directory = InodeId(directory), .id = 1, .everySec = 60, .keep = 1};
    auto fill = [&](auto d) {
      d.initChangeOffsite().setSession(100);
      toWire(mirror, d.getChangeOffsite().initAddMirror());
    };
    EXPECT_EQ(run(fill).err, Errno::OK);
  }
  std::string hex(meta::Table table, Bytes key) {
    return kj::encodeHex(store.get(table, key).orDefault({})).cStr();
  }
};

TEST(ColdRules, RecordsKeepTheirBytes) {
  CopyingWorld w;
  w.now = {5, 0};
  ColdRule rule{{4, 2}, 0x107};
  auto safe = w.policyDirectory("safe", kSafePolicy);
  EXPECT_EQ(w.setCold(safe, rule), Errno::OK);
  EXPECT_EQ(w.hex(meta::Table::META, meta::key(36, safe)), "0104020701000000000000");
  w.rmdir(kTop, "safe");
  EXPECT_FALSE(meta::hasColdRules(w.store));
  EXPECT_EQ(w.hex(meta::Table::SNAPSHOT, meta::key(13, safe)),
            "04050000000000000000000000" + std::string(64, '0') + "00020304020701000000000000");
  EXPECT_EQ(meta::settingsOf(w.store, InodeId(safe)).cold, rule);
}

TEST(ColdRules, AreCheckedMakeNoBorderAndOutlastAnOlderCommand) {
  PolicyWorld w;
  ColdRule rule{kColdOnHdd, 60};
  auto top = w.mkdir(kTop, "top").ino, inner = w.mkdir(top, "inner").ino;
  for (auto bad : {ColdRule{{1, 1}}, {{9, 1}}, {{2, 0}}, {{2, 4}}, {{}, 1}, {{2, 1}, UINT64_MAX}})
    EXPECT_EQ(w.setCold(top, bad), Errno::INVAL);
  for (int tries = 0; tries < 2; ++tries) EXPECT_EQ(w.setCold(top, rule, ColdRule()), Errno::OK);
  EXPECT_EQ(w.setCold(top, {{2, 1}}, ColdRule()), Errno::CHANGED);
  auto file = w.create(top, "f").ino;
  EXPECT_EQ(w.move(top, "f", kTop, "f", false), Errno::OK);
  EXPECT_EQ(w.addName(file, top, "g", false), Errno::OK);
  for (auto directory : {top, inner}) {
    EXPECT_EQ(w.setPolicy(directory, kSafePolicy), Errno::OK);
    EXPECT_EQ(meta::ownColdRule(w.store, InodeId(directory)), rule);
  }
  PolicyWorld older(15);
  EXPECT_EQ(older.setCold(kTop, rule), Errno::OK);  // as its other members apply it
  EXPECT_FALSE(meta::hasColdRules(older.store));
}

TEST(Policies, RecordsKeepTheirBytes) {
  using meta::key, meta::MetaKey, meta::Table;
  CopyingWorld w;
  w.now = {5, 0};
  auto safe = w.policyDirectory("safe", kSafePolicy), file = w.unnamedIn(safe);
  ASSERT_EQ(safe, 2U);
  EXPECT_EQ(w.hex(Table::META, key(33, safe)), "010203");
  EXPECT_EQ(w.hex(Table::META, key(33, 0)), "010100000000000000");
  EXPECT_EQ(w.hex(Table::META, key(34, 2, 3)), "010200000000000000");
  EXPECT_EQ(w.hex(Table::META, key(35, file)), "0102000000000000000203");
  w.rmdir(kTop, "safe");
  EXPECT_EQ(w.hex(Table::SNAPSHOT, key(13, safe)),
            "03" + std::string("050000000000000000000000") + std::string(4 * 16, '0') + "000203");
}

TEST(Policies, RecordsAndBordersAgreeWithAModel) {
  size_t refused = 0, passed = 0;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    ModelledPolicies w(seed);
    std::set<StoragePolicy> before;
    for (int i = 0; i < 250; ++i) {
      SCOPED_TRACE(kj::str("seed ", seed, " step ", i).cStr());
      auto view = w.q.viewVersion();
      w.step();
      std::set<StoragePolicy> used;
      for (auto& [ino, policy] : w.own) used.insert(policy);
      for (auto& [ino, parent] : w.parents) {
        ASSERT_EQ(meta::nearestPolicy(w.store, InodeId(ino)).directory.value, w.ownerOf(ino));
        ASSERT_EQ(w.policyOf(ino), w.modelled(ino));
      }
      for (auto& [ino, file] : w.files) {
        ASSERT_EQ(w.policyOf(ino), w.modelled(ino));
        if (!file.homePolicy.isDefault()) used.insert(file.homePolicy);
      }
      ASSERT_EQ(meta::policiesInUse(w.store), std::vector(used.begin(), used.end()));
      ASSERT_EQ(meta::policyCount(w.store), w.own.size());
      ASSERT_EQ(w.q.viewVersion() != view, std::exchange(before, used) != used);
    }
    refused += w.refused;
    passed += w.passed;
  }
  EXPECT_GT(refused, 40U);
  EXPECT_GT(passed, 10U);
}

TEST(Policies, SettingOneChecksItsArgumentsAndMayBeRepeated) {
  PolicyWorld w;
  auto top = w.mkdir(kTop, "top").ino;
  EXPECT_EQ(w.setPolicy(w.create(top, "f").ino, kSafePolicy), Errno::NOT_DIR);
  EXPECT_EQ(w.setPolicy(999, kSafePolicy), Errno::STALE);
  EXPECT_EQ(w.setPolicy(top, {{StorageClass::ANY, kReplicasMax + 1}}), Errno::INVAL);
  EXPECT_EQ(w.setPolicy(top, {{static_cast<StorageClass>(257), 1}}), Errno::INVAL);
  EXPECT_EQ(w.setPolicy(top, kSafePolicy, kFastPolicy), Errno::CHANGED);
  EXPECT_EQ(w.setPolicy(top, kSafePolicy, StoragePolicy()), Errno::OK);
  EXPECT_EQ(w.setPolicy(top, kSafePolicy, StoragePolicy()), Errno::OK);

  auto setCounter = [&w](uint64_t count) {
    for (auto* kv : {&w.kv, &w.twinKv})
      meta::Store(*kv).put(meta::Table::META, meta::key(33, 0), meta::encodeNumber(count));
  };
  setCounter(kPoliciesMax);
  EXPECT_NE(w.problems().find("storage policies do not match"), std::string::npos);
  EXPECT_EQ(w.setPolicy(kTop, kSafePolicy), Errno::NO_SPACE);
  setCounter(1);
}

TEST(Policies, FsckFindsOneOfARemovedDirectory) {
  PolicyWorld w;
  auto gone = InodeId(w.mkdir(kTop, "gone").ino);
  w.rmdir(kTop, "gone");
  meta::Store twin(w.twinKv);
  for (auto* store : {&w.store, &twin}) meta::setOwnPolicy(*store, gone, kSafePolicy);
  EXPECT_EQ(w.problems(), "the storage policy of inode 2 is invalid\n");
  for (auto* store : {&w.store, &twin}) meta::setOwnPolicy(*store, gone, std::nullopt);
}

TEST(Policies, ARemovedDirectoryKeepsItsPolicyForARestore) {
  PolicyWorld w;
  InodeId safe(w.policyDirectory("safe", kSafePolicy));
  EXPECT_EQ(meta::settingsOf(w.store, safe).policy, kSafePolicy);
  EXPECT_EQ(meta::directoriesWithSettings(w.store, kRootInode, 9), std::vector{safe});
  w.mkdir(kTop, "other");
  ASSERT_EQ(w.rename(kTop, "other", kTop, "safe").err, Errno::OK);
  EXPECT_EQ(meta::settingsOf(w.store, safe).policy, kSafePolicy);
  EXPECT_TRUE(meta::policiesInUse(w.store).empty());
}

TEST(Policies, ACloneGoesByThePoolsOfItsBlocks) {
  CopyingWorld w;
  auto safe = w.policyDirectory("safe", kSafePolicy);
  auto weak = w.writeOn(w.kScratchChain, w.create(safe, "weak").ino);
  auto strong = w.writeOn(w.kSafeChain, w.create(kTop, "strong").ino);
  auto target = w.create(safe, "target").ino;
  EXPECT_EQ(w.cloneAll(weak, target), Errno::X_DEV);
  EXPECT_EQ(w.cloneAll(strong, target), Errno::OK);
  EXPECT_EQ(w.cloneAll(weak, target, true), Errno::INVAL);
  EXPECT_EQ(w.cloneAll(weak, w.unnamedIn(safe)), Errno::X_DEV);
  EXPECT_EQ(w.cloneAll(weak, w.unnamedIn(safe), true), Errno::OK);

  auto snapshot = w.takeSnapshot();
  w.writeOn(w.kSafeChain, weak);
  EXPECT_EQ(w.cloneAll(weak, target), Errno::OK);
  EXPECT_EQ(w.cloneAll(weak, target, false, snapshot), Errno::X_DEV);

  w.pass(kHour);
  w.unlink(kTop, "strong");
  w.pass(1);
  ASSERT_TRUE(w.q.past().isKept(InodeId(strong)));
  w.setPolicy(safe, std::nullopt);
  EXPECT_EQ(w.cloneAll(strong, target), Errno::X_DEV);
}

TEST(Policies, ARelocationChangesNothingButTheBlock) {
  CopyingWorld w;
  auto file = w.writeOn(w.kUsualChain, w.create(kTop, "f").ino);
  auto old = w.store.row(InodeId(file), 0).orDefault({}).block;
  w.pass(kHour);
  auto inode = w.hex(meta::Table::INODE, meta::key(file));
  auto totals = meta::totalsOf(w.store, kRootInode);
  auto block = w.newBlock(w.kSafeChain);
  EXPECT_EQ(w.relocate(file, {0, block, 99, false}), Errno::INVAL);
  EXPECT_EQ(w.relocate(file, {0, block, 100, false}, 101), Errno::INVAL);
  EXPECT_EQ(w.relocate(file, {0, block, 100, false}, 100), Errno::OK);
  EXPECT_EQ(w.hex(meta::Table::INODE, meta::key(file)), inode);
  EXPECT_EQ(meta::totalsOf(w.store, kRootInode), totals);
  EXPECT_EQ(w.store.past().entries, 0U);
  EXPECT_EQ(w.q.reclaims({}, 9).at(0).block, old);

  w.takeSnapshot();
  EXPECT_EQ(w.relocate(file, {0, w.newBlock(w.kFastChain), 100, false}), Errno::OK);
  EXPECT_TRUE(w.q.isNamed(block));
}

TEST(Policies, AMirrorIsUpdatedAcrossBordersAndConvertedUnderItsSeal) {
  CopyingWorld w;
  auto mirror = w.mkdir(kTop, "mirror").ino, safe = w.policyDirectory("safe", kSafePolicy, mirror);
  auto file = w.writeOn(w.kUsualChain, w.create(mirror, "f").ino);
  auto copy = w.create(safe, "copy").ino;
  auto block = w.newBlock(w.kSafeChain);
  w.seal(mirror);
  EXPECT_EQ(w.publish(file, 100, {{0, block, 100, false}}).err, Errno::RO_FS);
  w.client = 100;
  EXPECT_EQ(w.cloneAll(file, copy), Errno::OK);
  EXPECT_EQ(w.link(file, safe, "link").err, Errno::OK);
  EXPECT_EQ(w.rename(mirror, "f", safe, "f").err, Errno::OK);
  w.client = 0;
  EXPECT_EQ(w.relocate(file, {0, block, 100, false}), Errno::OK);
}

TEST(Policies, AnOlderFormatIgnoresThem) {
  CopyingWorld w(firstFormatWith(Feature::STORAGE_CLASSES) - 1);
  EXPECT_EQ(w.setPolicy(kTop, kSafePolicy), Errno::NOT_SUP);
  auto file = w.writeOn(w.kUsualChain, w.create(kTop, "f").ino);
  EXPECT_EQ(w.cloneAll(file, w.create(kTop, "copy").ino, true), Errno::OK);
  w.pass(kHour);
  EXPECT_EQ(w.relocate(file, {0, w.newBlock(w.kUsualChain), 200, false}, 200), Errno::OK);
  EXPECT_EQ(w.attr(file).mtime.sec, w.now.sec);
  EXPECT_FALSE(meta::hasHadPolicies(w.store));
}

}  // namespace
}  // namespace dfs
