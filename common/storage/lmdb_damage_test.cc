// Damage to the files of an LMDB store. Method: a store with a history of commits is copied and damaged once, before it is opened or
// while it is open. Then it is read, written, opened again and read: each call gives what a std::map gives, or throws as damage.
// DFS_DAMAGES: how many damages; DFS_DAMAGE_SEED: the seed of the first.

#include "common/storage/damaged_file.h"
#include "common/storage/lmdb_kv.h"
#include "tests/sim/world/sim_random.h"
#include "tests/support/common/kv_contract.h"
#include "tests/support/common/test_folder.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <kj/async-io.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <fstream>
#include <sstream>

namespace dfs {
namespace {

enum class Rot {
  FLIPPED_BIT,
  FLIPPED_HEADER_BIT,
  ZEROED,
  STALE,
  UNREADABLE,
  TRUNCATED,
  REPLACED,
  COUNT
};

class RottingStore {
 public:
  static constexpr uint8_t kTables = 3;
  static constexpr size_t kPage = 4096;
  struct Tally {
    unsigned noticed = 0, harmless = 0;
  };

  explicit RottingStore(uint64_t seed) : random_(seed) {
    open();
    for (int commits = 0; commits < 8; ++commits) {
      change(commits == 0 ? 500 : 25);
      history_.push_back({contents("data.mdb"), contents("data.sums")});
    }
    kv_ = nullptr;
    written_ = model_;
  }

  void suffer(uint64_t seed, bool hasSums, Tally& tally) {
    random_ = SimRandom(seed);
    model_ = written_;
    auto rot = static_cast<Rot>(random_.below(uint64_t(Rot::COUNT)));
    // Without sums an old page cannot be told from a new one.
    if (!hasSums && (rot == Rot::STALE || rot == Rot::REPLACED)) rot = Rot::FLIPPED_HEADER_BIT;
    bool ofSums = hasSums && random_.chance(10);
    bool whileOpen = rot == Rot::UNREADABLE || (rot != Rot::REPLACED && random_.chance(30));
    SCOPED_TRACE(
        kj::str("DFS_DAMAGE_SEED=", seed, " kind ", int(rot), " sums ", ofSums, " open ", whileOpen)
            .cStr());
    replace("data.mdb", history_.back()[0]);
    replace("data.sums", hasSums ? history_.back()[1] : "");
    noticed_ = false;
    if (whileOpen) open();
    damage(rot, ofSums);
    if (whileOpen || works([this]() { open(); })) use();
    kv_ = nullptr;
    EXPECT_FALSE(noticed_ && ofSums && rot != Rot::STALE && rot != Rot::REPLACED)
        << "intact data is refused";
    ++(noticed_ ? tally.noticed : tally.harmless);
  }

  void writeAsOlderVersion(int commits) {
    // That leaves data.sums as it is.
    auto sums = contents("data.sums");
    open();
    while (commits-- > 0) change(25);
    kv_ = nullptr;
    replace("data.sums", sums);
  }
  bool isIntact() {
    open();
    use();
    kv_ = nullptr;
    return !noticed_;
  }

 private:
  using Key = KvModel::Tables::key_type;

  std::string pathOf(const char* name) { return folder_.path + "/" + name; }
  std::string contents(const char* name) {
    return (std::stringstream() << std::ifstream(pathOf(name)).rdbuf()).str();
  }
  void replace(const char* name, const std::string& bytes) { std::ofstream(pathOf(name)) << bytes; }
  void open() {
    kv_ = nullptr;
    kv_ = openLmdbKv(folder_.path.c_str()).wait(io_.waitScope);
  }
  Key someKey() {
    // The long keys of the last table make its tree three levels deep.
    auto table = static_cast<uint8_t>(random_.below(kTables));
    return {table, std::to_string(random_.below(400)) + std::string(table == 2 ? 400 : 4, 'k')};
  }

  void change(int records) {
    for (int i = 0; i < records; ++i) {
      auto key = someKey();
      auto& value = model_[key];
      value = std::to_string(random_.next()) +
              std::string(random_.chance(2) ? 9000 : random_.below(99), 'v');
      kv_->put(KvTable(key.first), KvModel::bytes(key.second), KvModel::bytes(value));
    }
    // Neighbours, so that pages are merged.
    auto at = model_.lower_bound(someKey());
    for (int i = 0; i < 15 && at != model_.end(); ++i, at = model_.erase(at))
      EXPECT_TRUE(kv_->erase(KvTable(at->first.first), KvModel::bytes(at->first.second)));
    EXPECT_EQ(kv_->commit().wait(io_.waitScope), Errno::OK);
  }

  bool works(kj::FunctionParam<void()> call) {
    auto failure = kj::runCatchingExceptions(call);
    KJ_IF_MAYBE(e, failure) {
      EXPECT_TRUE(isDamage(*e)) << e->getDescription().cStr();
      noticed_ = true;
    }
    return failure == nullptr;
  }
  void expectRange(const Key& from, size_t records) {
    auto cursor = kv_->from(KvTable(from.first), KvModel::bytes(from.second));
    for (auto at = model_.lower_bound(from); records-- > 0; ++at, cursor->next()) {
      ASSERT_EQ(cursor->valid(), at != model_.end() && at->first.first == from.first);
      if (!cursor->valid()) return;
      ASSERT_TRUE(cursor->key() == KvModel::bytes(at->first.second));
      ASSERT_TRUE(cursor->value() == KvModel::bytes(at->second));
    }
  }
  void expectRecord(const Key& key) {
    auto got = kv_->get(KvTable(key.first), KvModel::bytes(key.second));
    ASSERT_EQ(got != nullptr, model_.contains(key));
    KJ_IF_MAYBE(value, got) ASSERT_TRUE(*value == KvModel::bytes(model_.at(key)));
  }
  void read() {
    for (auto& record : model_) works([&]() { expectRecord(record.first); });
    for (int i = 0; i < 40; ++i) {
      works([&]() { expectRecord(someKey()); });
      works([&]() { expectRange(someKey(), 3); });
    }
    for (uint8_t table = 0; table < kTables; ++table)
      works([&]() { expectRange({table, ""}, SIZE_MAX); });
  }
  void use() {
    if (random_.chance(50)) read();
    auto before = model_;
    // A commit that throws may have happened or not, but not in part.
    auto witness = std::to_string(random_.next());
    kv_->put(KvTable(kTables), KvModel::bytes(witness), nullptr);
    bool committed = works([this]() { change(10); });
    bool opened = works([&]() {
      open();
      if (!committed && kv_->get(KvTable(kTables), KvModel::bytes(witness)) == nullptr)
        model_ = before;
    });
    if (opened) read();
  }

  void damage(Rot rot, bool ofSums) {
    auto name = ofSums ? "data.sums" : "data.mdb";
    auto bytes = contents(name);
    auto older = history_[random_.below(history_.size() - 1)][ofSums];
    if (rot == Rot::REPLACED) return replace(name, older);
    size_t at = random_.below(!ofSums && random_.chance(10) ? 2 * kPage : bytes.size());
    if (rot == Rot::TRUNCATED) return std::filesystem::resize_file(pathOf(name), at + !ofSums);
    if (rot == Rot::UNREADABLE) return makeUnreadable(pathOf(name), at / kPage * kPage);
    if (rot == Rot::FLIPPED_HEADER_BIT)
      at = at / kPage * kPage + random_.below(at < 2 * kPage ? 152 : 40);
    std::string patch(1, static_cast<char>(bytes[at] ^ 1 << random_.below(8)));
    if (rot == Rot::ZEROED || rot == Rot::STALE) {
      size_t sector = random_.chance(50) ? 512 : kPage;
      at -= at % sector;
      older.resize(bytes.size() + kPage);
      patch = rot == Rot::ZEROED ? std::string(sector, 0) : older.substr(at, sector);
    }
    std::fstream(pathOf(name)).seekp(at) << patch;
  }
  static void makeUnreadable(const std::string& path, size_t offset) {
    // A mapping gives SIGBUS for every medium error, EIO and ENODATA alike. So does an empty file that is mapped in its place.
    kj::AutoCloseFd empty(memfd_create("unreadable", MFD_CLOEXEC));
    auto maps = std::stringstream() << std::ifstream("/proc/self/maps").rdbuf();
    for (std::string line; std::getline(maps, line);) {
      if (!line.ends_with(path)) continue;
      void* start = nullptr;
      ASSERT_EQ(sscanf(line.c_str(), "%p", &start), 1);
      auto page = static_cast<char*>(start) + offset;
      ASSERT_EQ(mmap(page, kPage, PROT_READ, MAP_SHARED | MAP_FIXED, empty, 0), page);
    }
  }

  kj::AsyncIoContext io_ = kj::setupAsyncIo();
  TestFolder folder_;
  SimRandom random_;
  KvModel::Tables written_, model_;
  std::vector<std::array<std::string, 2>> history_;  // both files after each commit
  kj::Own<Kv> kv_;
  bool noticed_ = false;
};

void sweepLmdbDamage(bool hasSums) {
  constexpr uint64_t kDamagesPerStore = 100;
  auto number = [](const char* name, uint64_t otherwise) {
    return getenv(name) == nullptr ? otherwise : strtoull(getenv(name), nullptr, 10);
  };
  uint64_t first = number("DFS_DAMAGE_SEED", 0), count = number("DFS_DAMAGES", 40);
  RottingStore::Tally tally;
  std::optional<RottingStore> store;
  for (auto seed = first; seed < first + count; ++seed) {
    if (!store || seed % kDamagesPerStore == 0) store.emplace(seed / kDamagesPerStore);
    store->suffer(seed, hasSums, tally);
  }
  printf("%u damages were noticed, %u were harmless\n", tally.noticed, tally.harmless);
  EXPECT_GE(tally.noticed, count / 4);
}

TEST(LmdbDamage, NoDamageGivesAWrongAnswer) {
  sweepLmdbDamage(true);
}

TEST(LmdbDamage, PagesOfOlderVersionsAreCheckedByTheirForm) {
  sweepLmdbDamage(false);
}

TEST(LmdbDamage, Y12OpeningDiscardsWhatThePageCacheHas) {
  TestFolder folder;
  struct statfs system {};
  ASSERT_EQ(statfs(folder.path.c_str(), &system), 0);
  if (system.f_type == TMPFS_MAGIC) GTEST_SKIP() << "there is no disk below the page cache";
  kj::AsyncIoContext io = kj::setupAsyncIo();
  auto kv = openLmdbKv(folder.path.c_str()).wait(io.waitScope);
  constexpr size_t kPages = 4096, kBytes = kPages * 4096;
  kv->put(KvTable{}, "key"_kj.asBytes(), kj::StringPtr(std::string(kBytes, 'x').c_str()).asBytes());
  ASSERT_EQ(kv->commit().wait(io.waitScope), Errno::OK);
  kv = nullptr;
  kv = openLmdbKv(folder.path.c_str()).wait(io.waitScope);

  kj::AutoCloseFd file(open((folder.path + "/data.mdb").c_str(), O_RDONLY | O_CLOEXEC));
  void* map = mmap(nullptr, kBytes, PROT_READ, MAP_SHARED, file, 0);
  ASSERT_NE(map, MAP_FAILED);
  KJ_DEFER(munmap(map, kBytes));
  std::vector<unsigned char> resident(kBytes / getpagesize());
  ASSERT_EQ(mincore(map, kBytes, resident.data()), 0);
  EXPECT_LT(std::count(resident.begin(), resident.end(), 1), std::ssize(resident) / 2);
}

TEST(LmdbDamage, CommitsWhoseSumsAreMissingAreNoDamage) {
  // One: as after a crash. More: as after a downgrade.
  RottingStore store(1);
  for (int commits : {1, 2, 3, 1}) {
    store.writeAsOlderVersion(commits);
    EXPECT_TRUE(store.isIntact()) << commits;
  }
}

}  // namespace
}  // namespace dfs
