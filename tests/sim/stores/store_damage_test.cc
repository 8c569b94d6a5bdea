// Damage to any one file of a store gives no wrong byte and never spreads (B10 to B12).
//
// Method: a client writes, clones, truncates and removes files beside a model. Then a store is ended in some way, or left running, and one
// of its files is damaged, each kind of file about as often as any other, or its index is replaced by an older copy.
// With two replicas every read must be right at once, and the cluster
// must repair itself: in the end the other store is killed, and every read must still be right. With one, a read is right or EIO.
// DFS_DAMAGES says how many there are, and DFS_DAMAGE_SEED the first seed.

#include "tests/sim/history.h"

#include <iostream>

namespace dfs {
namespace {

class DamageSweep : public History {
 public:
  using Tally = std::map<std::string, uint32_t>;

  DamageSweep(uint64_t seed, uint8_t replicas, Tally& tally)
      : History({.stores = replicas, .replicas = replicas, .blockBytes = kBlock}, true, seed),
        tally_(tally) {
    for (uint32_t i = 0; i < kFiles; ++i) change(i);
  }

  bool damageOnce() {
    // False: a lone store has lost something, so this cluster is of no more use.
    auto victim = below(stores());
    // Then the newest data is the victim's alone, and only what it can restore by itself is damaged.
    bool isOtherBehind = stores() > 1 && below(5) == 0;
    if (isOtherBehind) stopStore(1 - victim);
    auto earlier = machineOf(storeName(victim)).disk.copy();
    for (auto changes = below(4); changes > 0; --changes) change(below(kFiles));
    if (below(2) == 0) pass(31'000);  // a checkpoint
    for (auto changes = below(4); changes > 0; --changes) change(below(kFiles));
    auto end = below(4);
    if (end == 0) stopStore(victim);
    if (end == 1) killStore(victim);
    // After a reboot, the lost tail of a lone store's log looks like a power cut.
    if (end == 2) stores() > 1 ? powerCutStore(victim) : killStore(victim);
    bool isIndexRestored = !isOtherBehind && below(12) == 0;
    SCOPED_TRACE((isIndexRestored ? restoreIndex(victim, earlier) : damage(victim, isOtherBehind)) +
                 " after end " + std::to_string(end));
    if (storeRuns(victim) && below(2) == 0) {
      change(below(kFiles));
      killStore(victim);
    }
    bool restarts = !storeRuns(victim);
    for (uint32_t i = 0; i < stores(); ++i) startStore(i);
    bool goesOn = stores() > 1 ? expectRepair(victim) : expectRightOrError();
    if (restarts) sinceStart_.clear();
    return goesOn;
  }

 private:
  static constexpr uint32_t kBlock = 512U << 10, kFiles = 6;

  uint32_t below(uint64_t bound) { return world.random.below(bound); }
  static std::string nameOfFile(uint32_t i) { return "f" + std::to_string(i); }

  void change(uint32_t i) {
    auto& text = model_[i];
    bool isNew = text.empty() || below(6) == 0;
    if (isNew && !text.empty()) {
      ASSERT_EQ(get(vfs(0).unlink(kRootInode, nameOfFile(i), {})), Errno::OK);
      text.clear();
    }
    auto handle =
        isNew ? make(0, nameOfFile(i).c_str()).opened.handle : open(0, nameOfFile(i).c_str());
    if (auto from = below(kFiles); isNew && model_[from].size() >= kBlock && below(2) == 0) {
      auto source = open(0, nameOfFile(from).c_str());
      if (get(vfs(0).copyRange(source, 0, handle, 0, kBlock, nullptr)).ok())
        text = model_[from].substr(0, kBlock);
      get(vfs(0).release(source));
    }
    size_t bytes = 1 + below(text.empty() && i % 2 == 0 ? 700'000 : 9000),
           offset = below(text.size() + 1);
    std::string part(bytes, 0);
    for (size_t at = 0; at < bytes; at += 512) part[at] = static_cast<char>(1 + below(255));
    WriteHow how;
    how.durable = true;
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(part.data()), bytes);
    auto written = get(vfs(0).write(handle, offset, kj::mv(data), how, nullptr));
    hasRefusedWrite_ = hasRefusedWrite_ || !written.ok();
    text.resize(std::max(text.size(), offset + bytes));
    text.replace(offset, bytes, part);
    get(vfs(0).release(handle));
  }

  std::string restoreIndex(uint32_t victim, const SimDisk::Copy& earlier) {
    stopStore(victim);
    auto& disk = machineOf(storeName(victim)).disk;
    for (const auto& [path, file] : earlier.files) {
      if (path.find("/index/tree-") != std::string::npos) disk.putBack(path, *file);
    }
    ++tally_[*sinceStart_.insert("index").first];
    return "an older copy of the index";
  }

  std::string damage(uint32_t victim, bool sparesData) {
    auto& disk = machineOf(storeName(victim)).disk;
    std::map<std::string, std::vector<std::string>> kinds;
    for (const auto& path : disk.files()) {
      auto name = path.substr(path.find('/', 1) + 1);
      auto kind = name.starts_with("index/") ? name : name.substr(0, name.find('/'));
      if (sparesData && (kind == "segments" || kind == "intents")) continue;
      if (!disk.writtenSectors(path).empty()) kinds[kind].push_back(path);
    }
    // Those with many records come more often.
    std::vector<std::string> lots{"segments", "sums",         "intents",      "intents",
                                  "intents",  "index/tree-a", "index/tree-a", "index/tree-b"};
    std::erase_if(lots, [&](const auto& kind) { return !kinds.contains(kind); });
    for (const auto& entry : kinds) lots.push_back(entry.first);
    const auto& kind = lots[below(lots.size())];
    const auto& paths = kinds[kind];
    auto path = kind == "intents" && below(4) != 0 ? paths.back() : paths[below(paths.size())];
    auto sectors = disk.writtenSectors(path);
    auto offset = sectors[below(sectors.size())];
    auto how = below(std::size(SimDisk::kDamages));
    // What is open stays whole until it is closed, and then looks as if the last writes had not been synced.
    if (SimDisk::kDamages[how] == SimDisk::Damage::DELETED) killStore(victim);
    for (auto within = below(kUnitBytes);
         !disk.damage(path, offset + within, SimDisk::kDamages[how]);)
      within /= 2;
    ++tally_[*sinceStart_.insert(kind).first];
    return path + " at " + std::to_string(offset) + ", damage " + std::to_string(how);
  }

  uint32_t readAll() {
    // Returns how many files give an error.
    uint32_t errors = 0;
    for (uint32_t i = 0; i < kFiles; ++i) {
      auto handle = open(1, nameOfFile(i).c_str());
      auto got = get(vfs(1).read(handle, 0, kReadBytesMax));
      if (got.ok()) {
        EXPECT_TRUE(std::string(got->begin(), got->end()) == model_[i].substr(0, kReadBytesMax))
            << "wrong bytes in " << i;
      } else {
        EXPECT_EQ(got.err(), Errno::IO);
        ++errors;
      }
      get(vfs(1).release(handle));
    }
    return errors;
  }

  bool says(const char* code) { return get<std::string>(status()).find(code) != std::string::npos; }

  bool expectRepair(uint32_t victim) {
    EXPECT_FALSE(hasRefusedWrite_);
    EXPECT_EQ(readAll(), 0U);
    EXPECT_TRUE(waitHealthy(60'000)) << trouble();
    startScrub(victim);
    pass(5'000);
    EXPECT_TRUE(waitHealthy(60'000)) << trouble();
    tally_["(reported)"] += says("STORE_RECORDS_DAMAGED") || says("BLOCKS_MENDED");
    for (auto down : {1 - victim, victim}) {
      killStore(down);
      EXPECT_EQ(readAll(), 0U) << "without " << storeName(down);
      startStore(down);
      EXPECT_TRUE(waitHealthy(60'000)) << trouble();
    }
    return true;
  }

  bool expectRightOrError() {
    pass(3'000);
    if (says("STORE_DISK_OLDER")) {
      // Or both copies of its starts have gone bad since it last wrote them.
      EXPECT_TRUE(
          sinceStart_.contains("intents") || sinceStart_.contains("index") ||
          (sinceStart_.contains("incarnation") && sinceStart_.contains("incarnation.copy")));
      ++tally_["(a lone store waits for a person)"];
      return false;
    }
    if (hasRefusedWrite_) return false;
    auto errors = readAll();
    startScrub(0);
    pass(5'000);
    if (errors == 0 && !says("BLOCKS_LOST")) return true;
    EXPECT_TRUE(says("BLOCKS_LOST"));
    ++tally_["(a lone store gives EIO)"];
    return false;
  }

  void startScrub(uint32_t i) { EXPECT_TRUE(done(60'000, commands.scrub(i))); }

  std::array<std::string, kFiles> model_;
  std::set<std::string> sinceStart_;  // the kinds of files that were damaged
  bool hasRefusedWrite_ = false;
  Tally& tally_;
};

uint64_t numberFrom(const char* variable, uint64_t otherwise) {
  const char* text = getenv(variable);
  return text == nullptr ? otherwise : std::stoul(text);
}

void sweepStoreDamage(uint8_t replicas) {
  constexpr uint32_t kDamagesPerCluster = 10;
  DamageSweep::Tally tally;
  auto left = numberFrom("DFS_DAMAGES", 40);
  for (auto seed = numberFrom("DFS_DAMAGE_SEED", 1); left > 0 && !testing::Test::HasFailure();
       ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    DamageSweep sweep(seed, replicas, tally);
    bool goesOn = true;
    for (uint32_t i = 0;
         goesOn && i < kDamagesPerCluster && left > 0 && !testing::Test::HasFailure(); ++i, --left)
      EXPECT_EQ(kj::runCatchingExceptions([&]() { goesOn = sweep.damageOnce(); }), nullptr) << i;
    EXPECT_EQ(sweep.unexpectedEnds, std::vector<std::string>());
  }
  if (getenv("DFS_DAMAGES") == nullptr) return;
  for (const auto& [what, count] : tally) std::cout << count << "\t" << what << "\n";
}

TEST(StoreDamage, WithAnotherReplicaProgramsSeeNothingAndTheClusterRepairsItself) {
  sweepStoreDamage(2);
}

TEST(StoreDamage, ALoneStoreGivesTheRightBytesOrNone) {
  sweepStoreDamage(1);
}

TEST(StoreHistories, C15CatchingUpCostsWhatHasChanged) {
  constexpr uint32_t kBlocks = 3000;
  History c;
  auto file = c.make(0, "image");
  auto writeBlock = [&](uint64_t n) {
    auto data = kj::heapArray<kj::byte>({1, 2, 3});
    ASSERT_TRUE(
        c.get(c.vfs(0).write(file.opened.handle, n * kBlockBytes, kj::mv(data), {}, nullptr)).ok());
  };
  for (uint64_t n = 0; n < kBlocks; ++n) writeBlock(n);
  ASSERT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false)), Errno::OK);
  c.stopStore(1);
  writeBlock(7);
  writeBlock(kBlocks);
  ASSERT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false)), Errno::OK);
  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  auto counter = [&](const std::string& name) {
    auto metrics = c.store(0).metrics();
    return std::stoul(metrics.substr(metrics.rfind(name) + name.size()));
  };
  EXPECT_EQ(counter("dfs_store_resync_blocks_total"), 2U);
  EXPECT_LT(counter("dfs_store_resync_skipped_total"), kBlocks / 10);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

}  // namespace
}  // namespace dfs
