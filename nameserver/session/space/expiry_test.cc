// Expiry runs in virtual time on real metadata, with one chain on an SSD and one on a hard disk.

#include "nameserver/session/space/expiry.h"

#include "tests/support/nameserver/test_past_world.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs::sessions_test {
namespace {

struct TestWorldLog final : Replicator {
  // Applies commands through the TestWorld, so that its twin gets them too.
  explicit TestWorldLog(TestWorld& target) : w(target) {}

  kj::Promise<OutcomeMessage> propose(CommandMessage command, Durable) override {
    capnp::MallocMessageBuilder entry;
    entry.initRoot<schema::Entry>().initCommands(1).setWithCaveats(
        0, command->getRoot<schema::Command>());
    auto outcome = kj::heap<capnp::MallocMessageBuilder>();
    outcome->initRoot<schema::Outcome>().setCount(w.apply(entry).count);
    return OutcomeMessage(kj::mv(outcome));
  }
  kj::Promise<void> settled() override { return kj::READY_NOW; }
  uint64_t durableIndex() override { return w.index; }
  kj::Promise<void> confirm() override { return kj::READY_NOW; }
  bool leading() override { return true; }
  uint64_t term() override { return 1; }
  kj::Promise<void> nextTerm() override { return kj::NEVER_DONE; }
  LogStatus status() override { return {}; }
  kj::Promise<void> failed() override { return kj::NEVER_DONE; }
  kj::Promise<void> stop() override { return kj::READY_NOW; }

  TestWorld& w;
};

struct HybridHistory : PastWorld {
  static constexpr uint32_t kHddChain = 7, kSsdChain = 8, kSize = kTestBlockBytes;
  static constexpr uint64_t kClassBytes = 1U << 30;

  HybridHistory() : PastWorld(7, 0) {
    watch = false;
    now = server->env.clock.wallTime();
    now.sec -= kHour;
    auto ssd = run([](auto d) {
      auto node = d.initPutNode();
      toWire(Uuid{6, 6}, node.initUuid());
      node.initAddresses(1).set(0, "b:1");
      node.setStorageClass(StorageClass::SSD);
    });
    EXPECT_EQ(putChain(kSsdChain, 1, static_cast<uint32_t>(ssd.ino)).err, Errno::OK);
    nextOnSsd = allot(100, 0, kSsdChain, 100'000).firsts.at(0);
    setFree(kClassBytes, kClassBytes);
  }

  void setFree(uint64_t onSsds, uint64_t onHdds) {
    cluster.classes = {{StorageClass::SSD, {kClassBytes, onSsds, true}},
                       {StorageClass::HDD, {kClassBytes, onHdds, true}}};
  }
  void requireSsds() {
    auto directory = create(kTop, "db", schema::Kind::DIRECTORY).ino;
    auto result = run([directory](auto d) {
      d.initSetPolicy().setDirectory(directory);
      d.getSetPolicy().initPolicy().setStorageClass(StorageClass::SSD);
    });
    EXPECT_EQ(result.err, Errno::OK);
  }
  void write(uint64_t ino, uint32_t hddBlocks, uint32_t ssdBlocks) {
    for (uint32_t i = 0; i < hddBlocks + ssdBlocks;) {
      std::vector<RowInfo> rows;
      for (; i < hddBlocks + ssdBlocks && rows.size() < 256; ++i)
        rows.push_back({i, BlockId(i < hddBlocks ? nextBlock++ : nextOnSsd++), kSize, false});
      EXPECT_EQ(publish(ino, uint64_t{i} * kSize, rows).err, Errno::OK);
    }
  }
  void discard(const std::string& name, uint32_t hddBlocks, uint32_t ssdBlocks) {
    write(create(kTop, name).ino, hddBlocks, ssdBlocks);
    remove(name);
  }
  void remove(const std::string& name) {
    pass(1);
    unlink(kTop, name);
    pass(1);
  }
  void expireFor(uint64_t ms) {
    // The stores delete what is freed, but their free space stays as it was set.
    if (!running) running = kj::Promise<void>(expiry.run()).eagerlyEvaluate(nullptr);
    for (; ms >= 100; ms -= 100) {
      world.pass(100);
      auto freed = q.reclaims(BlockId(), kBlocksPerReclaimMax);
      if (freed.empty()) continue;
      run([&freed](auto d) {
        auto blocks = d.initReclaimed().initBlocks(static_cast<uint32_t>(freed.size()));
        for (uint32_t i = 0; i < blocks.size(); ++i) blocks.set(i, freed[i].block.value);
      });
    }
  }

  SimWorld world{1};
  kj::Own<SimProcess> server = world.machine("name1").process("/data");
  TestWorldLog replicator{*this};
  FakeCluster cluster{q};
  Expiry expiry{server->env, q, replicator, cluster, []() { return 0; }};
  uint64_t nextOnSsd = 0;
  std::optional<kj::Promise<void>> running;
};

TEST(ExpiryByClass, AFullClassDropsOnlyEntriesWithBlocksOnIt) {
  for (bool ssdsAreFull : {true, false}) {
    HybridHistory w;
    w.discard("hdd", 600, 0);
    w.discard("ssd", 0, 600);
    w.discard("both", 300, 300);
    w.discard("empty", 0, 0);
    auto before = w.trash();
    w.expireFor(2'000);
    EXPECT_EQ(w.trash(), before);
    w.setFree(ssdsAreFull ? 0 : w.kClassBytes, ssdsAreFull ? w.kClassBytes : 0);
    w.expireFor(10'000);
    std::erase(before, "both");
    std::erase(before, ssdsAreFull ? "ssd" : "hdd");
    EXPECT_EQ(w.trash(), before);
  }
}

TEST(ExpiryByClass, EntriesCountWithTheirBytesOnTheClass) {
  HybridHistory w;
  w.discard("mostly-hdd", 6'000, 100);
  w.discard("ssd", 0, 500);
  HistoryScan scan(w.q.store(), HistoryCost::DATA, false, StorageClass::SSD);
  auto view = w.q.view();
  EXPECT_TRUE(scan.next(w.q.store(), view).empty());  // the first file takes two steps
  auto entries = scan.next(w.q.store(), view);
  ASSERT_EQ(entries.size(), 2U);
  EXPECT_EQ(entries[0].bytes, 100U * w.kSize);
  EXPECT_EQ(entries[1].bytes, 500U * w.kSize);
  EXPECT_TRUE(scan.done());
}

TEST(ExpiryByClass, SmallConsumersAreSparedWhileWritesOnlySpill) {
  HybridHistory w;
  w.discard("small", 0, 1);
  w.setFree(0, w.kClassBytes);
  w.expireFor(5'000);
  EXPECT_EQ(w.trash(), Names{"small"});
  w.requireSsds();
  w.expireFor(5'000);
  EXPECT_EQ(w.trash(), Names());
}

TEST(ExpiryByClass, ADeletedFileStaysWithItsVersionOnTheOtherClass) {
  HybridHistory w;
  w.requireSsds();
  auto ino = w.create(kTop, "f").ino;
  w.write(ino, 600, 0);
  w.pass(120);
  w.truncate(ino, 0);
  w.write(ino, 0, 600);
  w.remove("f");
  auto versions = w.log("f");
  w.setFree(0, w.kClassBytes);
  w.expireFor(5'000);
  EXPECT_EQ(w.log("f"), versions);
  w.setFree(0, 0);
  w.expireFor(15'000);
  EXPECT_EQ(w.q.past().sums().bytes, 0U);
}

TEST(ExpiryByClass, AFullClassWithoutHistoryCausesNoWaitingAndNoRescans) {
  constexpr uint32_t kRows = 20'000;
  HybridHistory w;
  w.requireSsds();
  w.discard("hdd", kRows, 0);
  w.setFree(0, w.kClassBytes);
  w.expireFor(1'000);
  EXPECT_EQ(w.expiry.bytesThatGiveWay(StorageClass::SSD), 0U);
  EXPECT_EQ(w.expiry.bytesThatGiveWay(), uint64_t{kRows} * w.kSize);
  EXPECT_LT(w.kv.accessesOf([&w]() { w.expireFor(20'000); }), kRows);

  w.discard("later", 0, 600);
  w.expireFor(2'000);
  EXPECT_EQ(w.trash(), Names{"hdd"});
}

TEST(ClassHistory, FindsNewEntriesWithoutReadingTheOldOnes) {
  constexpr uint32_t kRows = 20'000;
  HybridHistory w;
  w.discard("hdd", kRows, 0);
  w.discard("first", 0, 2);
  ClassHistory history(w.server->env.clock, w.q, w.cluster, StorageClass::SSD);
  auto refresh = [&]() { w.world.wait(kj::Promise<void>(history.refresh())); };
  EXPECT_GT(w.kv.accessesOf(refresh), kRows);
  w.discard("second", 5, 3);
  EXPECT_LT(w.kv.accessesOf(refresh), 200U);
  EXPECT_EQ(history.bytes(), 5U * w.kSize);
}

}  // namespace
}  // namespace dfs::sessions_test
