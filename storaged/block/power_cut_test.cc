// Method: seeded updates of every kind overlap with each other, with syncs, checkpoints and, in an old store, the conversion. At each step of the disk a copy is
// taken as a power cut would leave it, torn sectors included. Each copy is then opened, and cut again during that recovery. Every
// block must be exactly as after one of its updates, and no older than at the last sync. DFS_SIM_SEEDS runs more seeds.
// Failed flushes are tried in the same way, with a kill in place of the power cut: what the next start finds must outlive a reboot.

#include "tests/support/storaged/index_audit.h"
#include "tests/support/storaged/test_store.h"

#include <algorithm>

namespace dfs::store_test {
namespace {

class PowerCuts {
 public:
  enum class Fault { POWER_CUT, FAILED_FLUSH };

  PowerCuts(uint64_t seed, bool punches, Format format = Format::TREE)
      : w_(seed, 128 << 20, format),
        upgradesAfter_(format == Format::LMDB ? 10 + seed % 11 : UINT32_MAX),
        reach_(seed % 3 == 0 || seed % 8 == 1 ? 400'000 : 40'000),
        punches_(punches) {
    w_.machine().disk.setPunches(punches);
    for (auto& states : states_) states.emplace_back();
  }

  void run(uint32_t rounds, Fault fault = Fault::POWER_CUT) {
    auto& disk = w_.machine().disk;
    std::vector<Cut> cuts;
    bool isCut = fault == Fault::POWER_CUT;
    disk.onStep([&]() {
      cuts.push_back(
          {isCut ? disk.copy() : disk.copyAfterFailedFlush(), synced_, applied_, since_});
    });
    for (uint32_t i = 0; i < rounds; ++i) {
      if (i == upgradesAfter_) {
        w_.keepsLmdb = false;
        restart();
      }
      round();
    }
    install_ = nullptr;
    check(latest());
    disk.onStep(nullptr);
    checkSpace();
    EXPECT_EQ(w_.store->condition().format, kStoreFormat);
    for (auto& cut : cuts) {
      if (!testing::Test::HasFailure()) isCut ? recoverFrom(cut) : restartAndReboot(cut);
    }
  }

 private:
  static constexpr size_t kBlocks = 6;
  using Versions = std::array<uint64_t, kBlocks>;
  struct Cut {
    SimDisk::Copy disk;
    Versions synced, applied;
    uint64_t since;
  };

  static BlockId idOf(size_t i) { return {ChainId(1), i + 1}; }
  uint32_t below(uint64_t bound) { return w_.sim.random.below(bound); }
  Versions latest() const {
    Versions versions;
    for (size_t i = 0; i < kBlocks; ++i) versions[i] = states_[i].size() - 1;
    return versions;
  }
  BlockSpan someSpan(uint32_t from = 0) {
    BlockSpan span{from + below(reach_ / 3), 1 + below(below(3) == 0 && from == 0 ? reach_ : 9000)};
    if (below(2) == 0)
      span = {unitsUpTo(span.offset) * kUnitBytes, unitsUpTo(span.bytes) * kUnitBytes};
    return span;
  }

  void round() {
    auto first = below(kBlocks);
    auto before = latest();
    kj::Vector<kj::Promise<Errno>> work;
    for (size_t i = 0, count = 1 + below(3); i < count; ++i)
      work.add(change((first + i) % kBlocks, (first + 3 + below(3)) % kBlocks));
    if (below(4) == 0) {
      work.add(w_.store->sync().then([this, before](Errno err) {
        synced_ = before;
        return err;
      }));
    }
    for (auto err : kj::joinPromises(work.releaseAsArray()).wait(w_.sim.scope))
      ASSERT_EQ(err, Errno::OK);
    applied_ = latest();
    if (below(2) == 0) w_.store->commit(idOf(first), {1, latest()[first]});
    if (below(4) == 0) w_.store->tidy(idOf(first)).wait(w_.sim.scope);
    if (below(4) == 0) advanceInstall();
    if (below(8) == 0) {  // up to the beginning of a checkpoint, if one comes
      auto syncs = w_.machine().disk.syncCount();
      for (int ms = 0; ms < 6000 && w_.machine().disk.syncCount() == syncs; ms += 5) w_.sim.pass(5);
    }
    if (below(20) == 0) restart();
  }

  void restart() {
    install_ = nullptr;
    if (below(2) == 0) w_.store->close().wait(w_.sim.scope);
    w_.kill();
    w_.open();
    check(latest());
    EXPECT_EQ(w_.store->since(), since_);
  }

  kj::Promise<Errno> change(size_t i, size_t base) {
    auto text = states_[i].back();
    if (!text.empty() && below(6) == 0) {
      states_[i].emplace_back();
      return w_.store->erase(idOf(i));
    }
    BlockWrite write{idOf(i), {1, states_[i].size()}};
    if (text.empty() && !states_[base].back().empty()) {
      write.base = idOf(base);
      text = states_[base].back();
    }
    if (below(6) == 0) text.resize(write.clearFrom = below(text.size() + 1));
    if (below(6) == 0) write.hole = someSpan();
    for (auto at = write.hole.offset; at < kj::min(write.hole.end(), text.size()); ++at)
      text[at] = 0;
    std::string data;
    for (uint32_t count = below(3) + (text.empty() || write.hole.bytes == 0), from = 0; count > 0;
         --count) {
      auto span = write.spans.emplace_back(someSpan(from));
      auto byte = static_cast<char>(below(8) == 0 ? 0 : below(256));
      from = span.end();
      text.resize(kj::max(text.size(), from));
      text.replace(span.offset, span.bytes, span.bytes, byte);
      data.append(span.bytes, byte);
    }
    write.punch = below(4) == 0;
    if (below(6) == 0) write.allocate = someSpan();
    text.resize(kj::max(text.size(), write.allocate.end()));
    states_[i].push_back(text);
    return w_.applyLater(write, data);
  }

  void advanceInstall() {
    // One block becomes a copy of what another was some rounds ago.
    auto& scope = w_.sim.scope;
    if (install_.get() != nullptr) {
      auto install = kj::mv(install_);
      if (below(5) == 0) return;
      states_[installed_].push_back(installedText_);
      EXPECT_EQ(
          install->finish({1, latest()[installed_]}, true, installedText_.size(), {}).wait(scope),
          Errno::OK);
      return;
    }
    auto source = below(kBlocks);
    installed_ = below(kBlocks);
    installedText_ = states_[source].back();
    if (installedText_.empty()) return;
    install_ = kj::mv(*w_.store->install(idOf(installed_), installedText_.size()).wait(scope));
    if (below(3) != 0) install_->share(w_.store->sharing(idOf(source)).wait(scope)).wait(scope);
    auto data = block::bytesOf(installedText_);
    EXPECT_EQ(install_->write(0, data, unitSums(0, data)).wait(scope), Errno::OK);
    EXPECT_EQ(install_->allocate(w_.store->allocated(idOf(source))).wait(scope), Errno::OK);
  }

  void check(const Versions& oldest) {
    for (size_t i = 0; i < kBlocks; ++i) {
      auto& states = states_[i];
      auto found = w_.store->find(idOf(i)).orDefault(StoredBlock());
      if (found.at.version == 0) {
        ASSERT_NE(std::find(states.begin() + oldest[i], states.end(), ""), states.end()) << i;
        continue;
      }
      ASSERT_FALSE(found.doubtful);
      ASSERT_GE(found.at.version, oldest[i]) << i;
      ASSERT_TRUE(w_.all(idOf(i)) == states.at(found.at.version))
          << i << " at " << found.at.version;
    }
    ASSERT_EQ(auditIndex(*w_.store), "");
    ASSERT_FALSE(w_.store->condition().hasLostUpdates);
    ASSERT_EQ(w_.store->condition().lastDamage, "");
  }

  void checkSpace() {
    w_.sim.pass(70'000);
    if (punches_)
      EXPECT_EQ(w_.unitsOnDisk() * kUnitBytes, w_.store->held().orDefault({})[ChainId(1)]);
    EXPECT_EQ(auditSlots(*w_.store), "");
  }

  void recoverFrom(const Cut& cut) {
    auto& disk = w_.machine().disk;
    auto open = [&](const SimDisk::Copy& copy) {
      w_.powerCut();
      disk.putBack(copy);
      w_.open();
      if (w_.store->condition().format != kStoreFormat) w_.awaitConversion();
      disk.onStep(nullptr);
      check(cut.synced);
    };
    SimDisk::Copy during;
    uint32_t steps = 0;
    disk.onStep([&]() {
      if (below(++steps) == 0) during = disk.copy();
    });
    open(cut.disk);
    if (below(3) == 0) open(during);
    if (below(10) != 0) return;
    checkSpace();
    check(cut.synced);
  }

  Versions versionsInStore() {
    Versions versions;
    for (size_t i = 0; i < kBlocks; ++i)
      versions[i] = w_.store->find(idOf(i)).orDefault(StoredBlock()).at.version;
    return versions;
  }

  void restartAndReboot(const Cut& cut) {
    auto& disk = w_.machine().disk;
    w_.kill();
    disk.putBack(cut.disk);
    if (below(3) == 0) {  // the start meets another failure
      auto step = below(60);
      disk.onStep([&]() { disk.failNextFlushes(step-- == 0); });
      (void)kj::runCatchingExceptions([&]() { w_.open(); });
      disk.onStep(nullptr);
      disk.failNextFlushes(0);
      w_.kill();
    }
    w_.open();
    check(w_.store->since() == cut.since ? cut.applied : cut.synced);
    auto found = versionsInStore();
    if (below(2) == 0) w_.store->close().wait(w_.sim.scope);
    w_.kill();
    disk.dropCaches();
    w_.open();
    ASSERT_EQ(versionsInStore(), found);
    check(cut.synced);
  }

  World w_;
  const uint64_t since_ = w_.store->since();
  const uint32_t upgradesAfter_;  // For so many rounds the store stays in format 4.
  const uint32_t reach_;
  const bool punches_;
  std::array<std::vector<std::string>, kBlocks> states_;  // by version; empty: there is no block
  Versions synced_{}, applied_{};
  kj::Own<BlockInstall> install_;
  size_t installed_ = 0;
  std::string installedText_;
};

void forSeeds(uint64_t byDefault, const std::function<void(uint64_t)>& test) {
  const char* asked = getenv("DFS_SIM_SEEDS");
  auto seeds = asked == nullptr ? byDefault : std::stoul(asked);
  for (uint64_t seed = 1; seed <= seeds && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    test(seed);
  }
}

TEST(StoreCrash, APowerCutAtAnyStepLosesNothingSyncedAndChangesNoOtherBlock) {
  forSeeds(4, [](uint64_t seed) {
    PowerCuts(seed, true).run(40);
    if (seed % 3 == 1) PowerCuts(seed, false).run(40);
  });
}

TEST(StoreCrash, Y12AFailedFlushAtAnyStepLeavesNothingThatARebootTakes) {
  forSeeds(4, [](uint64_t seed) { PowerCuts(seed, true).run(30, PowerCuts::Fault::FAILED_FLUSH); });
}

TEST(StoreCrash, B11APowerCutBeforeOrDuringTheConversionLosesNothingSynced) {
  forSeeds(2, [](uint64_t seed) { PowerCuts(seed, seed % 4 != 2, Format::LMDB).run(30); });
}

TEST(StoreCrash, B11AFailedFlushBeforeOrDuringTheConversionLeavesNothingThatARebootTakes) {
  forSeeds(1, [](uint64_t seed) {
    PowerCuts(seed, true, Format::LMDB).run(30, PowerCuts::Fault::FAILED_FLUSH);
  });
}

TEST(StoreCrash, AFirstStartThatIsInterruptedAtAnyStepIsCompletedByTheNext) {
  forSeeds(2, [](uint64_t seed) {
    World w(seed, 128 << 20);
    auto& disk = w.machine().disk;
    auto start = [&]() {  // It takes the steps of StorageServer.
      w.process = w.machine().process("/store");
      if (w.sim.wait(readIdentity(w.process->env)) == nullptr)
        w.sim.wait(writeIdentity(w.process->env, {{5, 6}, {}}));
      w.open();
      EXPECT_EQ(w.store->condition().format, kStoreFormat);
      EXPECT_EQ(w.store->condition().lastDamage, "");
      EXPECT_FALSE(w.store->condition().hasLostUpdates);
    };
    w.powerCut();
    disk.putBack({});
    std::vector<SimDisk::Copy> cuts;
    disk.onStep([&]() {
      cuts.push_back(disk.copy());
      cuts.push_back(disk.copyAfterFailedFlush());
    });
    start();
    disk.onStep(nullptr);
    const std::string text(70 * kUnitBytes, 'x');
    for (size_t i = 0; i < cuts.size() && !testing::Test::HasFailure(); ++i) {
      SCOPED_TRACE(i);
      EXPECT_TRUE(cuts[i].kvs.empty()) << "a new store has no LMDB";
      w.powerCut();
      disk.putBack(cuts[i]);
      start();
      ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
      ASSERT_EQ(w.sync(), Errno::OK);
      w.powerCut();
      start();
      EXPECT_TRUE(w.all(kBlock) == text);
      EXPECT_EQ(auditIndex(*w.store), "");
    }
  });
}

TEST(StoreCrash, R8AScrubFreesWhatACrashLeftInAnEmptyStoreThatIsConvertedAndStoppedAtOnce) {
  World w(1, 128 << 20, Format::LMDB);
  auto& disk = w.machine().disk;
  const std::string text(400'000, 'x');
  std::vector<SimDisk::Copy> cuts;
  disk.onStep([&]() { cuts.push_back(disk.copy()); });
  for (uint64_t n = 1; n <= 2; ++n) {
    ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1, 0, text), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    ASSERT_EQ(w.store->erase(BlockId(ChainId(1), n)).wait(w.sim.scope), Errno::OK);
    w.sim.pass(15'000);
  }
  disk.onStep(nullptr);
  for (const auto& cut : cuts) {
    w.powerCut();
    disk.putBack(cut);
    w.upgrade();
    w.awaitConversion();
    w.store->close().wait(w.sim.scope);
    w.kill();
    w.open();
    w.scrub();
    w.sim.pass(15'000);
    ASSERT_EQ(w.unitsOnDisk() * kUnitBytes, w.store->held().orDefault({})[ChainId(1)]);
  }
}

}  // namespace
}  // namespace dfs::store_test
