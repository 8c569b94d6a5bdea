#include "nameserver/meta/record_cache.h"

#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/store.h"
#include "tests/support/nameserver/test_kv.h"
#include "tests/support/nameserver/test_world.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace dfs {
namespace {

class CacheBesideAMap {
 public:
  explicit CacheBesideAMap(uint32_t seed) : random_(seed) {}

  void step() {
    // More keys than slots, of which a few are frequent.
    auto number = [this]() { return random_() % (random_() % 4 == 0 ? 300 : 4); };
    auto table = static_cast<meta::Table>(random_() % 4);
    auto whole = meta::key(number(), number(), random_() % 2);
    Bytes key(whole.bytes, 8 * (table == meta::Table::LINK ? 3 : 1 + random_() % 3));
    if (random_() % 40 < writesIn40_) return write(table, key);
    read(table, key);
    InodeId ino(1 + number());
    ASSERT_EQ(cache_.firstParent(ino), meta::readFirstParent(plain_, ino));
  }
  void setWritesIn40(uint32_t writes) { writesIn40_ = writes; }
  bool storesAreEqual() { return cached_.digest() == plain_.digest(); }

 private:
  void read(meta::Table table, Bytes key) {
    auto got = cache_.get(table, key);
    auto expected = plain_.get(meta::kvTable(table), key);
    ASSERT_EQ(got == nullptr, expected == nullptr);
    lent_.emplace_back(got.orDefault(Bytes()), meta::textOf(expected.orDefault(Bytes())));
  }
  void write(meta::Table table, Bytes key) {
    for (auto& [bytes, text] : std::exchange(lent_, {})) ASSERT_EQ(meta::textOf(bytes), text);
    if (random_() % 3 == 0) {
      ASSERT_EQ(cache_.erase(table, key), plain_.erase(meta::kvTable(table), key));
      return;
    }
    meta::RecordBytes value(random_() % 8 * 50);  // some are empty, some too large to be cached
    for (auto& byte : value) byte = static_cast<kj::byte>(random_());
    cache_.put(table, key, value);
    plain_.put(meta::kvTable(table), key, Bytes(value.data(), value.size()));
  }

  std::mt19937 random_;
  uint32_t writesIn40_ = 0;
  TestKv cached_, plain_;
  meta::RecordCache cache_{cached_};
  std::vector<std::pair<Bytes, std::string>> lent_;  // since the last write
};

TEST(RecordCache, AnswersAsTheStoreAndItsBytesLastUntilTheNextWrite) {
  for (uint32_t seed = 1; seed <= 5; ++seed) {
    CacheBesideAMap both(seed);
    for (uint32_t writes : {20, 1, 10}) {
      both.setWritesIn40(writes);
      for (int i = 0; i < 3000; ++i) ASSERT_NO_FATAL_FAILURE(both.step()) << "seed " << seed;
    }
    EXPECT_TRUE(both.storesAreEqual()) << "seed " << seed;
  }
}

TEST(RecordCache, TheCreatesOfOneEntryReadTheirAncestorsAndTheSettingsOnce) {
  constexpr uint32_t kCreates = 200;
  TestWorld w;
  w.run([](auto d) { d.setCountUsage(); });
  w.startSession(100);
  uint64_t directory = TestWorld::kRoot;
  for (int depth = 0; depth < 10; ++depth) directory = w.mkdir(directory, "d").ino;

  w.client = 100;
  capnp::MallocMessageBuilder entry;
  auto commands = entry.initRoot<schema::Entry>().initCommands(kCreates);
  for (uint32_t i = 0; i < kCreates; ++i) {
    auto one = w.command([directory, i](auto d) {
      auto create = d.initCreate();
      create.setParent(directory);
      create.setName(bytesOf(std::to_string(i)));
      create.setKind(schema::Kind::FILE);
    });
    commands.setWithCaveats(i, one->getRoot<schema::Entry>().asReader().getCommands()[0]);
  }
  w.kv.gets = w.kv.cursors = 0;
  ASSERT_EQ(w.apply(entry).err, Errno::OK);

  // What is left concerns the new inode, its name and its answer, or has lost its slot to them.
  EXPECT_LE(w.kv.gets, 12 * kCreates);
  EXPECT_LE(w.kv.cursors, 6 * kCreates);
  meta::Store store(w.kv);
  EXPECT_EQ(meta::totalsOf(store, kRootInode).usage.inodes, 10 + kCreates);
  EXPECT_EQ(w.problems(), "");
}

}  // namespace
}  // namespace dfs
