// Method: the contract over a backing in memory and over LMDB; and each step of a commit by hand.

#include "common/storage/overlay_kv.h"

#include "common/storage/lmdb_commits.h"
#include "common/storage/lmdb_kv.h"
#include "tests/support/common/kv_contract.h"
#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>
#include <kj/async-io.h>
#include <kj/debug.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

class ByHand final : public KvBacking {
  // Commits when the test says so; a snapshot is a copy.
 public:
  struct Disk {
    std::array<std::map<std::string, std::string>, kKvTablesMax> tables;
    std::deque<kj::Own<kj::PromiseFulfiller<Errno>>> waiting;
    bool atOnce = false;
    int renewals = 0;
    int steps = 0;  // of cursors
  };
  explicit ByHand(Disk& disk) : disk_(disk), snapshot_(disk.tables) {}

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override {
    auto found = snapshot_[table].find(KvModel::text(key));
    if (found == snapshot_[table].end()) return nullptr;
    return KvModel::bytes(found->second);
  }
  kj::Own<KvCursor> from(uint8_t table, Bytes key) override {
    return kj::heap<Cursor>(snapshot_[table], KvModel::text(key), disk_.steps);
  }
  kj::Promise<Errno> commit(const KvDelta& delta) override {
    auto paf = kj::newPromiseAndFulfiller<Errno>();
    if (disk_.atOnce) {
      paf.fulfiller->fulfill(Errno(Errno::OK));
    } else {
      disk_.waiting.push_back(kj::mv(paf.fulfiller));
    }
    return paf.promise.then([this, &delta](Errno err) {
      if (err != Errno::OK) return err;
      for (size_t t = 0; t < kKvTablesMax; ++t) {
        for (auto& [key, value] : delta.tables[t]) {
          if (value) {
            disk_.tables[t][key] = *value;
          } else {
            disk_.tables[t].erase(key);
          }
        }
      }
      return err;
    });
  }
  void renew() override {
    ++disk_.renewals;
    snapshot_ = disk_.tables;
  }

 private:
  class Cursor final : public KvCursor {
   public:
    Cursor(std::map<std::string, std::string>& table, std::string key, int& steps)
        : table_(table), at_(table.lower_bound(key)), steps_(steps) {}
    bool valid() override { return at_ != table_.end(); }
    Bytes key() override { return KvModel::bytes(at_->first); }
    Bytes value() override { return KvModel::bytes(at_->second); }
    void next() override {
      ++at_;
      ++steps_;
    }

   private:
    std::map<std::string, std::string>& table_;
    std::map<std::string, std::string>::iterator at_;
    int& steps_;
  };

  Disk& disk_;
  std::array<std::map<std::string, std::string>, kKvTablesMax> snapshot_;
};

struct KvWorld {
  kj::AsyncIoContext io = kj::setupAsyncIo();
  ByHand::Disk disk;
  TestFolder folder;

  kj::Own<Kv> byHand() { return newOverlayKv(kj::heap<ByHand>(disk)); }
  kj::Own<Kv> lmdb() { return openLmdbKv((folder.path + "/kv").c_str()).wait(io.waitScope); }
  void turn() {
    for (int i = 0; i < 8; ++i) kj::evalLater([]() {}).wait(io.waitScope);
  }
};

void put(Kv& kv, const std::string& key, const std::string& value) {
  kv.put(KvTable(0), KvModel::bytes(key), KvModel::bytes(value));
}
std::string get(Kv& kv, const std::string& key) {
  KJ_IF_MAYBE(v, kv.get(KvTable(0), KvModel::bytes(key))) {
    return KvModel::text(*v);
  }
  return "-";
}

TEST(OverlayKv, DoesAsAMapOverABackingInMemory) {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    KvWorld world;
    world.disk.atOnce = true;
    kvDoesAsAMap([&]() { return world.byHand(); }, world.io.waitScope, seed, 2000);
  }
}

TEST(OverlayKv, DoesAsAMapOverLmdb) {
  for (uint32_t seed = 1; seed <= 3; ++seed) {
    KvWorld world;
    kvDoesAsAMap([&]() { return world.lmdb(); }, world.io.waitScope, seed, 1500);
  }
}

TEST(OverlayKv, OneCommitIsUnderWayAndTheWaitingOnesBecomeOne) {
  KvWorld world;
  auto kv = world.byHand();
  put(*kv, "a", "1");
  auto first = kv->commit();
  put(*kv, "a", "2");
  auto second = kv->commit();
  put(*kv, "a", "3");
  auto third = kv->commit();
  ASSERT_EQ(world.disk.waiting.size(), 1u);
  EXPECT_EQ(kv->uncommittedBytes(), 4u);  // the second's value has given way to the third's
  world.disk.waiting[0]->fulfill(Errno(Errno::OK));
  first.wait(world.io.waitScope);
  EXPECT_FALSE(second.poll(world.io.waitScope));
  ASSERT_EQ(world.disk.waiting.size(), 2u);  // begun without a further write
  EXPECT_EQ(kv->uncommittedBytes(), 2u);
  world.disk.waiting[1]->fulfill(Errno(Errno::OK));
  second.wait(world.io.waitScope);
  third.wait(world.io.waitScope);
  EXPECT_EQ(get(*kv, "a"), "3");
  EXPECT_EQ(kv->uncommittedBytes(), 0u);
}

TEST(OverlayKv, BytesAndCursorsOutliveCommitsThatResolveMeanwhile) {
  KvWorld world;
  auto kv = world.byHand();
  put(*kv, "a", "1");
  put(*kv, "b", "2");
  auto first = kv->commit();
  put(*kv, "c", "3");
  auto second = kv->commit();
  auto value = KJ_ASSERT_NONNULL(kv->get(KvTable(0), KvModel::bytes("a")));
  auto cursor = kv->from(KvTable(0), nullptr);
  world.disk.waiting[0]->fulfill(Errno(Errno::OK));
  first.wait(world.io.waitScope);
  world.turn();
  world.disk.waiting[1]->fulfill(Errno(Errno::OK));
  second.wait(world.io.waitScope);
  EXPECT_EQ(world.disk.renewals, 0);
  EXPECT_EQ(KvModel::text(value), "1");
  std::string seen;
  for (; cursor->valid(); cursor->next()) seen += KvModel::text(cursor->value());
  EXPECT_EQ(seen, "123");
  put(*kv, "d", "4");
  EXPECT_EQ(world.disk.renewals, 1);
  EXPECT_THROW(cursor->valid(), kj::Exception);
}

TEST(OverlayKv, AScanOfAPrefixPassesNoErasedKeyBeyondIt) {
  KvWorld world;
  world.disk.atOnce = true;
  auto kv = world.byHand();
  for (auto key : {"a1", "a2", "z"}) put(*kv, key, "v");
  for (int i = 0; i < 1000; ++i) put(*kv, "c" + std::to_string(i), "v");
  kv->commit().wait(world.io.waitScope);
  kv->erase(KvTable(0), KvModel::bytes("a1"));
  for (int i = 0; i < 1000; ++i) kv->erase(KvTable(0), KvModel::bytes("c" + std::to_string(i)));

  const std::string a = "a", b = "b";
  EXPECT_FALSE(kv->from(KvTable(0), KvModel::bytes(b))->hasPrefix(KvModel::bytes(b)));
  auto cursor = kv->from(KvTable(0), KvModel::bytes(a));
  ASSERT_TRUE(cursor->hasPrefix(KvModel::bytes(a)));
  EXPECT_EQ(KvModel::text(cursor->key()), "a2");
  cursor->next();
  EXPECT_FALSE(cursor->hasPrefix(KvModel::bytes(a)));
  EXPECT_EQ(world.disk.steps, 2);
  EXPECT_EQ(KvModel::text(cursor->key()), "z");
  EXPECT_EQ(world.disk.steps, 1002);
}

TEST(OverlayKv, AfterAFailedCommitNothingIsCommitted) {
  KvWorld world;
  auto kv = world.byHand();
  put(*kv, "a", "1");
  auto first = kv->commit();
  put(*kv, "b", "2");
  auto second = kv->commit();
  world.disk.waiting[0]->reject(KJ_EXCEPTION(FAILED, "the disk is full"));
  EXPECT_THROW(first.wait(world.io.waitScope), kj::Exception);
  EXPECT_THROW(second.wait(world.io.waitScope), kj::Exception);
  put(*kv, "c", "3");
  EXPECT_THROW(kv->commit().wait(world.io.waitScope), kj::Exception);
  EXPECT_EQ(world.disk.waiting.size(), 1u);
  EXPECT_EQ(get(*kv, "a") + get(*kv, "b") + get(*kv, "c"), "123");
}

TEST(OverlayKv, AFullDiskLeavesAllToTheNextCommit) {
  KvWorld world;
  auto kv = world.byHand();
  put(*kv, "a", "1");
  auto first = kv->commit();
  put(*kv, "b", "2");
  auto second = kv->commit();
  world.disk.waiting[0]->fulfill(Errno(Errno::NO_SPACE));
  EXPECT_EQ(first.wait(world.io.waitScope), Errno::NO_SPACE);
  EXPECT_EQ(second.wait(world.io.waitScope), Errno::NO_SPACE);
  world.turn();
  EXPECT_EQ(world.disk.waiting.size(), 1u);  // not tried again unasked
  put(*kv, "a", "3");
  auto again = kv->retryCommit();
  world.disk.waiting[1]->fulfill(Errno(Errno::NO_SPACE));
  EXPECT_EQ(again.wait(world.io.waitScope), Errno::NO_SPACE);
  EXPECT_EQ(get(*kv, "a") + get(*kv, "b"), "32");
  auto third = kv->commit();
  world.disk.atOnce = true;
  world.disk.waiting[2]->fulfill(Errno(Errno::OK));
  EXPECT_EQ(third.wait(world.io.waitScope), Errno::OK);
  EXPECT_EQ(kv->uncommittedBytes(), 0u);
  EXPECT_EQ(get(*kv, "a") + get(*kv, "b"), "32");
  EXPECT_EQ(get(*world.byHand(), "a") + get(*world.byHand(), "b"), "32");
}

TEST(OverlayKv, ARetriedCommitHoldsNothingThatCameSince) {
  KvWorld world;
  auto kv = world.byHand();
  put(*kv, "a", "1");
  auto first = kv->commit();
  world.disk.waiting[0]->fulfill(Errno(Errno::NO_SPACE));
  EXPECT_EQ(first.wait(world.io.waitScope), Errno::NO_SPACE);
  put(*kv, "a", "2");
  world.disk.atOnce = true;
  EXPECT_EQ(kv->retryCommit().wait(world.io.waitScope), Errno::OK);
  EXPECT_EQ(get(*world.byHand(), "a"), "1");
  EXPECT_EQ(get(*kv, "a"), "2");
}

TEST(OverlayKv, LmdbGoesOnWhenAFullDiskHasRoomAgain) {
  if (geteuid() != 0) GTEST_SKIP() << "a small disk is mounted as root only";
  KvWorld world;
  auto path = world.folder.path + "/small";
  ASSERT_EQ(mkdir(path.c_str(), 0700), 0);
  if (mount("dfs-test", path.c_str(), "tmpfs", 0, "size=8m") != 0) GTEST_SKIP() << "no mounts here";
  KJ_DEFER(umount2(path.c_str(), MNT_DETACH));
  std::string value(3000, 'v');
  {
    auto kv = openLmdbKv((path + "/kv").c_str()).wait(world.io.waitScope);
    put(*kv, "first", value);
    ASSERT_EQ(kv->commit().wait(world.io.waitScope), Errno::OK);
    std::ofstream(path + "/ballast") << std::string(16 << 20, 'b');
    int commits = 0;
    Errno err = Errno::OK;
    for (; err == Errno::OK && commits < 4000; ++commits) {
      put(*kv, "key" + std::to_string(commits), value);
      err = kv->commit().wait(world.io.waitScope);
    }
    ASSERT_EQ(err, Errno::NO_SPACE);
    EXPECT_GT(commits, 20) << "no room was held";
    for (int i = 0; i < 3000; ++i) put(*kv, "many" + std::to_string(i), value);  // in long writes
    ASSERT_EQ(kv->commit().wait(world.io.waitScope), Errno::NO_SPACE);
    for (int i = 0; i < 3000; ++i)
      kv->erase(KvTable(0), KvModel::bytes("many" + std::to_string(i)));
    std::filesystem::remove(path + "/ballast");
    put(*kv, "last", value);
    ASSERT_EQ(kv->commit().wait(world.io.waitScope), Errno::OK);
    EXPECT_EQ(get(*kv, "key" + std::to_string(commits - 1)), value);
  }
  auto again = openLmdbKv((path + "/kv").c_str()).wait(world.io.waitScope);
  for (auto key : {"first", "key0", "last"}) EXPECT_EQ(get(*again, key), value);
}

TEST(OverlayKv, AFurtherTableIsMadeByItsFirstWrite) {
  KvWorld world;
  auto path = world.folder.path + "/kv";
  auto tablesOnDisk = [&path]() {
    lmdb::File file(path.c_str(), path.c_str(), true);
    return lmdb::openNewest(file)->tables();
  };
  std::string key = "key";
  for (uint8_t table : {31, 40, 35, 63}) {
    auto kv = world.lmdb();
    auto before = tablesOnDisk();
    EXPECT_TRUE(kv->get(KvTable(table), KvModel::bytes(key)) == nullptr);
    EXPECT_FALSE(readLmdbKv(path.c_str())->from(KvTable(table), {})->valid());
    kv->put(KvTable(table), KvModel::bytes(key), KvModel::bytes(key));
    ASSERT_EQ(kv->commit().wait(world.io.waitScope), Errno::OK);
    EXPECT_EQ(tablesOnDisk(), std::max<int>(before, table + 1));
    EXPECT_TRUE(table != 31 || before == 32) << "older releases read only so many";
  }
  auto kv = readLmdbKv(path.c_str());
  for (uint8_t table = 0; table < kKvTablesMax; ++table) {
    bool wasWritten = table == 31 || table == 35 || table == 40 || table == 63;
    EXPECT_EQ(kv->from(KvTable(table), {})->valid(), wasWritten) << int{table};
  }
}

TEST(OverlayKv, AShortWriteIsRetriedEvenIfTheDiskHasRoomAgainAtOnce) {
  // A file size limit cuts a write short like a full disk, and leaves no sign of one.
  KvWorld world;
  auto kv = openLmdbKv((world.folder.path + "/kv").c_str()).wait(world.io.waitScope);
  std::string value(3000, 'v');
  for (int i = 0; i < 1000; ++i) put(*kv, "key" + std::to_string(i), value);
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &before), 0);
  {
    auto handler = signal(SIGXFSZ, SIG_IGN);
    KJ_DEFER((void)signal(SIGXFSZ, handler));
    rlimit small{100'000, before.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &small), 0);
    KJ_DEFER(setrlimit(RLIMIT_FSIZE, &before));
    EXPECT_EQ(kv->commit().wait(world.io.waitScope), Errno::NO_SPACE);
  }
  EXPECT_EQ(kv->commit().wait(world.io.waitScope), Errno::OK);
  EXPECT_EQ(get(*kv, "key999"), value);
}

TEST(OverlayKv, ADamagedOrMisplacedValueThrows) {
  KvWorld world;
  world.disk.atOnce = true;
  auto kv = world.byHand();
  put(*kv, "a", "value");
  put(*kv, "b", "other");
  kv->commit().wait(world.io.waitScope);
  auto good = world.disk.tables;
  auto& table = world.disk.tables[0];
  auto refuses = [&]() {
    auto damaged = world.byHand();
    EXPECT_THROW(get(*damaged, "a"), kj::Exception);
    EXPECT_THROW(KvModel::contents(*damaged, 1), kj::Exception);
    world.disk.tables = good;
  };
  for (size_t i = 0; i < good[0]["a"].size(); ++i) {
    table["a"][i] ^= 1;
    refuses();
  }
  table["a"] = table["b"];
  refuses();
  table["a"] = "short";
  refuses();
}

TEST(OverlayKv, KeysOfABadLengthAreRefused) {
  KvWorld world;
  auto kv = world.byHand();
  EXPECT_THROW(put(*kv, "", "x"), kj::Exception);
  EXPECT_THROW(put(*kv, std::string(kKvKeyBytesMax + 1, 'k'), "x"), kj::Exception);
  put(*kv, std::string(kKvKeyBytesMax, 'k'), "x");
}

}  // namespace
}  // namespace dfs
