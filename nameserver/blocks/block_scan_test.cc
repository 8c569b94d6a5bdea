// Method: the scan over metadata in a map, against simulated stores that count their work.

#include "nameserver/blocks/block_scan.h"

#include "nameserver/meta/store.h"
#include "tests/support/nameserver/test_cluster.h"
#include "tests/support/nameserver/test_kv.h"

#include <sys/stat.h>

namespace dfs {
namespace {

using namespace cluster_test;

constexpr uint64_t kRoundMs = 600'000;

struct Recorder final : BlockVisitor {
  void request(ScanRequests& requests) override { requests.all |= std::exchange(wantsAll, false); }
  kj::Promise<void> visit(const ScanPage& page) override {
    if (++pages == failingPage) return KJ_EXCEPTION(DISCONNECTED, "once");
    for (auto& block : page.blocks) uses.insert(uses.end(), block.uses.begin(), block.uses.end());
    if (page.unused) unused.insert(unused.end(), page.unused->begin(), page.unused->end());
    return kj::READY_NOW;
  }
  void finish(ChainId chain) override { passes[chain] += 1; }

  bool wantsAll = false;
  size_t pages = 0, failingPage = 0;
  std::vector<BlockUse> uses;
  std::vector<BlockId> unused;
  std::map<ChainId, size_t> passes;
};

struct Scanned : TestCluster {
  // Two stores, both in each chain.
  Scanned() : TestCluster(2) {
    enroll(1);
    enroll(2);
    run(1000);
  }
  void startScan() {
    scan = nullptr;
    damage = kj::heap<DamageAudit>(process->env, kv, *cluster);
    scan = kj::heap<BlockScan>(process->env, kv, *cluster, *damage, seen, other, third, fourth);
  }
  void put(BlockId block) {
    for (auto& [n, daemon] : daemons) daemon.blocks.insert(block.value);
  }
  InodeId addFile(BlockId block) {
    meta::Inode file;
    file.ino = InodeId(++files + 100);
    file.mode = S_IFREG;
    file.nlink = 1;
    meta::Store store(kv);
    store.put(meta::Table::INODE, meta::key(file.ino.value), file.encode());
    store.put(meta::Table::ROW, meta::key(file.ino.value, 0), meta::RowRecord{block, 100}.encode());
    store.put(meta::Table::BLOCK, meta::key(block.value, file.ino.value, 0), meta::encodeMark());
    put(block);
    return file.ino;
  }
  void addFiles(ChainId chain, uint64_t count) {
    for (uint64_t i = 1; i <= count; ++i) addFile(BlockId(chain, i));
  }
  uint64_t questions() { return daemons[1].questions + daemons[2].questions; }
  Daemon& member(ChainId chain, size_t index) {
    auto node = state.now.chains.at(chain).members.at(index).node;
    return daemons[1].id == node.value ? daemons[1] : daemons[2];
  }

  TestKv kv;
  uint64_t files = 0;
  Recorder seen, other, third, fourth;
  kj::Own<DamageAudit> damage;
  kj::Own<BlockScan> scan;
};

TEST(BlockScan, APassShowsEachUseOnceThoughPagesAreShortOrFail) {
  Scanned t;
  ChainId chain(2);
  std::vector<BlockId> unused;
  for (uint64_t i = 1; i <= 600; ++i) {
    BlockId block(chain, i);
    if (i % 7 != 0) t.addFile(block);
    if (i % 7 == 0) t.daemons[1 + i % 2].blocks.insert(unused.emplace_back(block).value);
  }
  BlockId shared(chain, 300);
  for (int i = 0; i < 1100; ++i) t.addFile(shared);  // more than a page
  auto preimage = meta::key(shared.value, t.addFile(shared).value, 0, 5);
  meta::Store(t.kv).put(meta::Table::BLOCK, preimage, meta::encodeNumber(3000));
  t.daemons[1].inventoryBlocksMax = 37;
  t.daemons[2].inventoryBlocksMax = 50;
  t.seen.failingPage = 5;
  t.startScan();
  t.run(3000);

  EXPECT_EQ(t.seen.passes[chain], 1u);
  EXPECT_EQ(t.seen.unused, unused);
  auto expected = blockUses(t.kv, {}, UINT32_MAX);
  auto fields = [](const BlockUse& use) {
    return std::tie(use.block, use.ino, use.index, use.end);
  };
  EXPECT_TRUE(std::ranges::equal(t.seen.uses, expected, {}, fields, fields));
}

TEST(BlockScan, AnEmptyPageIsNotTheEndOfAnInventory) {
  Scanned t;
  BlockId block(ChainId(1), 5);
  t.put(block);
  t.daemons[1].inventoryBlocksMax = t.daemons[2].inventoryBlocksMax = 0;
  t.startScan();
  t.run(600);
  EXPECT_EQ(t.seen.passes[ChainId(1)], 0u);
  t.daemons[1].inventoryBlocksMax = t.daemons[2].inventoryBlocksMax = 1;
  t.run(1000);
  EXPECT_EQ(t.seen.unused, std::vector{block});
}

TEST(BlockScan, ARoundCostsIdleStoresOneCallForEachChainAndStore) {
  Scanned t;
  for (auto& [id, chain] : t.state.now.chains) t.addFiles(id, 3);
  auto perRound = t.state.now.chains.size() + t.daemons.size();
  t.startScan();
  t.run(1000);
  EXPECT_EQ(t.questions(), perRound);
  t.cluster->advanceEpochs(EpochScope::ALL_CHAINS).wait(t.world.scope);  // as for a backup
  t.run(kRoundMs + 1000);
  EXPECT_EQ(t.questions(), 2 * perRound);
}

TEST(BlockScan, AnOrphanIsNamedOnlyWhenTwoRoundsSawIt) {
  Scanned t;
  BlockId block(ChainId(1), 5);
  t.daemons[2].blocks = {block.value, BlockId(ChainId(1), 6).value};
  t.state.lost = {block};
  t.startScan();
  t.run(2000);
  t.seen.wantsAll = true;
  t.run(30'000);
  EXPECT_EQ(t.seen.passes[ChainId(1)], 2u);
  EXPECT_TRUE(t.state.orphansDeleted.empty());
  t.run(kRoundMs);
  EXPECT_EQ(t.state.orphansDeleted, std::vector<uint64_t>{block.value});
}

TEST(BlockScan, EachRoundDeletesAsManyOrphansAsOneCanRemember) {
  Scanned t;
  for (uint64_t i = 1; i <= 66'000; ++i) {
    t.state.lost.emplace_hint(t.state.lost.end(), ChainId(1), i);
    t.daemons[1].blocks.insert(t.daemons[1].blocks.end(), BlockId(ChainId(1), i).value);
  }
  t.startScan();
  t.run(2 * kRoundMs + 5000);
  EXPECT_EQ(t.state.orphansDeleted.size(), t.state.lost.size());
}

TEST(BlockScan, ASlowStoreThatDiesDoesNotHoldUpTheScan) {
  Scanned t;
  ChainId chain(1);
  t.addFiles(chain, 200);
  t.member(chain, 1).blocks = {};
  auto& head = t.member(chain, 0);
  head.blocks.erase(BlockId(chain, 9).value);  // so the chain is scanned every second
  head.usPerBlock = 1000;
  t.startScan();
  t.run(3000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 1u);
  head.usPerBlock = 1'000'000;
  t.run(1000);
  head.running = false;
  t.run(20'000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 200u);
}

TEST(BlockScan, SlowStoresAreBusyUnderFivePercentAndNoChainStarves) {
  // A page of full length would never be answered in time, and one chain is always asked for.
  Scanned t;
  t.addFiles(ChainId(1), 1500);
  t.addFiles(ChainId(2), 1000);
  for (auto& [n, daemon] : t.daemons) {
    daemon.blocks.erase(BlockId(ChainId(1), 9).value);
    daemon.usPerBlock = 4000;
  }
  t.startScan();
  t.run(kRoundMs);
  auto before = t.daemons[1].busyUs + t.daemons[2].busyUs;
  t.run(2 * kRoundMs);
  auto busyMs = (t.daemons[1].busyUs + t.daemons[2].busyUs - before) / 1000;
  EXPECT_LT(busyMs, 2 * kRoundMs / 20);
  EXPECT_GT(busyMs, 2 * kRoundMs / 40);
  EXPECT_GE(t.seen.passes[ChainId(2)], 1u);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 1u);
}

TEST(BlockScan, AFileIsDamagedOnlyIfNoMemberHasItsBlock) {
  Scanned t;
  ChainId chain(1);
  t.addFiles(chain, 3);
  t.member(chain, 0).blocks = {};
  t.member(chain, 1).blocks.erase(BlockId(chain, 2).value);
  t.startScan();
  t.scan->scanner.catchUp().wait(t.world.scope);
  t.run(1000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 1u);
  t.put(BlockId(chain, 2));
  t.run(2000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 0u);
}

TEST(BlockScan, TheGracePeriodHoldsBackAllButTheDamageAudit) {
  Scanned t;
  t.addFiles(ChainId(1), 1);
  t.daemons[1].blocks = t.daemons[2].blocks = {};
  t.cluster->pauseReclaim(true);
  t.startScan();
  t.run(2000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 1u);
  EXPECT_EQ(t.seen.pages, 0u);
  t.cluster->pauseReclaim(false);
  t.run(1000);
  EXPECT_EQ(t.seen.passes.size(), t.state.now.chains.size());
}

TEST(BlockScan, AChainIsScannedAtOnceAfterAStoreHasRestarted) {
  Scanned t;
  t.addFiles(ChainId(1), 1);
  t.startScan();
  t.run(2000);
  t.daemons[1].blocks = t.daemons[2].blocks = {};
  t.restart(1);
  t.run(2000);
  EXPECT_EQ(t.scan->damage.damagedFiles(), 1u);
}

}  // namespace
}  // namespace dfs
