// Histories that part, and leaps (N6); the formats of the store.

#include "common/cluster/moment.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/upgrade.h"
#include "tests/support/nameserver/test_world.h"

namespace dfs {
namespace {

struct World : TestWorld {
  using TestWorld::TestWorld;

  Result beginTerm(uint64_t term, uint64_t name) {
    ++index;  // the leader's barrier
    for (auto* one : {&machine, &twin}) one->skip(index, term);
    return run([&](auto d) {
      auto begin = d.initBeginTerm();
      begin.setTerm(term);
      begin.setName(name);
    });
  }
  Result leapTo(uint32_t leap) {
    return run([&](auto d) { d.setLeapAhead(leap); });
  }
};

TEST(History, KnowsItsOwnMomentsAndNoOther) {
  World w;
  EXPECT_TRUE(w.q.knows(Moment()));
  EXPECT_EQ(w.beginTerm(3, 33).err, Errno::OK);
  w.mkdir(1, "a");
  auto early = w.q.moment();
  EXPECT_EQ(early, (Moment{0, 3, 33, w.index}));
  EXPECT_TRUE(w.q.knows(early));
  EXPECT_FALSE(w.q.knows({0, 3, 33, w.index + 1})) << "it has seen more than there is";
  EXPECT_FALSE(w.q.knows({0, 3, 34, 1})) << "a term of another history";
  EXPECT_FALSE(w.q.knows({0, 4, 44, 1}));
  EXPECT_FALSE(w.q.knows({0, 2, 22, 1}));
  EXPECT_FALSE(w.q.knows({1, 1, 11, 1})) << "it has seen a leap";

  EXPECT_EQ(w.beginTerm(5, 55).err, Errno::OK);
  auto begun = w.index;
  EXPECT_EQ(w.beginTerm(5, 56).err, Errno::OK);  // a repeat
  EXPECT_EQ(w.beginTerm(4, 44).err, Errno::STALE);
  EXPECT_EQ(w.q.moment().name, 55u);
  EXPECT_TRUE(w.q.knows(early));
  EXPECT_TRUE(w.q.knows({0, 3, 33, begun - 2}));
  EXPECT_FALSE(w.q.knows({0, 3, 33, begun - 1})) << "the barrier has replaced a lost entry";
  EXPECT_FALSE(w.q.knows({0, 3, 33, begun})) << "that term had ended by then";
  EXPECT_TRUE(w.q.knows(w.q.moment()));
}

TEST(History, OfManyTermsKeepsTheLast) {
  World w;
  w.watch = false;
  for (uint64_t term = 1; term <= kTermsKept + 5; ++term) w.beginTerm(term, term * 10);
  EXPECT_EQ(w.kv.size(meta::Table::TERM), kTermsKept);
  EXPECT_TRUE(w.q.knows({0, 2, 777, 1})) << "nothing is known of it any more";
  EXPECT_FALSE(w.q.knows({0, kTermsKept, 777, 1}));
}

TEST(History, AfterALeapNoNumberIsOneThatWasGivenBefore) {
  World w;
  w.storage();
  w.beginTerm(3, 33);
  auto file = w.create(1, "f").ino;
  auto block = w.allot(100, 0, 7, 3).firsts[0];
  w.publish(file, 4096, {{0, BlockId(block), 4096, false}});
  auto before = w.q.view();
  auto lost = Moment{0, 9, 99, 1'000'000};  // of the part of the history that is not here
  EXPECT_FALSE(w.q.knows(lost));

  EXPECT_EQ(w.leapTo(1).err, Errno::OK);
  EXPECT_EQ(w.leapTo(1).err, Errno::OK);  // a repeat
  EXPECT_EQ(w.beginTerm(3, 34).err, Errno::OK);
  EXPECT_TRUE(w.q.knows(lost)) << "whatever it has seen lies below all that is given from now on";
  EXPECT_EQ(w.q.lastLeap().number, 1u);
  auto after = w.q.view();
  EXPECT_EQ(leapOf(after.version, kVersionBits), 1u);
  EXPECT_TRUE(after.sessions.empty());
  auto& chain = after.chains.at(ChainId(7));
  EXPECT_EQ(leapOf(chain.epoch, kVersionBits), 1u);
  EXPECT_EQ(chain.members.size(), before.chains.at(ChainId(7)).members.size());
  EXPECT_EQ(chain.servingCount(), 0u);
  EXPECT_EQ(leapOf(w.putNode(0, Uuid{6, 6}).ino, kNodeBits), 1u);
  EXPECT_EQ(leapOf(w.create(1, "g").ino, kInodeBits), 1u);
  EXPECT_EQ(w.startSession(200).err, Errno::OK);
  BlockId fresh(w.allot(200, 0, 7, 3).firsts[0]);
  EXPECT_EQ(fresh.chain(), ChainId(7));
  EXPECT_EQ(leapOf(fresh.sequence(), kSequenceBits), 1u);
  EXPECT_EQ(BlockId(w.allot(200, 0, 7, 1).firsts[0]).value, fresh.value + 3);

  // What lies on the stores and is of before the leap stays there, unless a name goes that is known here.
  w.forgetSession(100);
  EXPECT_EQ(w.blocksCommand({block + 1, block + 2, block + 1000}, true).count, 0u);
  EXPECT_EQ(w.unlink(1, "f").err, Errno::OK);
  w.reap(file);
  EXPECT_EQ(w.q.reclaims(BlockId(), 10).size(), 1u);
  EXPECT_EQ(w.problems(), "");
  EXPECT_EQ(w.leapTo(kLeapsMax + 1).err, Errno::OVERFLOW);
  EXPECT_EQ(w.leapTo(kLeapsMax).err, Errno::OK);
  EXPECT_EQ(leapOf(w.create(1, "h").ino, kInodeBits), kLeapsMax);
  EXPECT_EQ(w.problems(), "");
}

// --- formats ---

void setFormat(Kv& kv, kj::byte format, size_t shorterBy = 0) {
  auto cluster = meta::key(static_cast<uint64_t>(meta::MetaKey::CLUSTER));
  auto value = kj::heapArray(KJ_ASSERT_NONNULL(kv.get(meta::kvTable(meta::Table::META), cluster)));
  value[0] = format;
  kv.put(meta::kvTable(meta::Table::META), cluster, value.slice(0, value.size() - shorterBy));
}

TEST(Formats, AStoreOfTheFirstOneIsConvertedAtTheStart) {
  // Method: what a store holds is put as it stood then: format 1, and blocks that have one name at most; a state machine starts on it.
  constexpr uint32_t kBlocks = 300;
  World w(World::kUnraised);
  w.storage();
  auto file = w.create(1, "f").ino;
  auto first = w.allot(100, 0, 7, kBlocks).firsts[0];
  std::vector<RowInfo> rows;
  rows.reserve(kBlocks);
  for (uint32_t i = 0; i < kBlocks; ++i) rows.push_back({i, BlockId(first + i), 4096, false});
  w.publish(file, 4096 * kBlocks, rows);
  auto digest = w.kv.digest();
  setFormat(w.kv, 1, 1);
  meta::Store store(w.kv);
  for (auto& row : rows) {
    store.erase(meta::Table::BLOCK, meta::key(row.block.value, file, row.index));
    store.put(meta::Table::BLOCK, meta::key(row.block.value),
              meta::BlockRecord{InodeId(file), row.index}.encode());
  }
  EXPECT_NE(w.kv.digest(), digest);
  StateMachine next(w.kv);
  EXPECT_EQ(w.kv.digest(), digest);
  EXPECT_EQ(w.problems(), "");
}

TEST(Formats, ThatOfGroupsComesByACommandAndKeepsWhatTheRecordSaid) {
  World w(World::kUnraised);
  meta::Store store(w.kv);
  EXPECT_EQ(meta::applyRaiseFormat(store, 4), Errno::INVAL);
  EXPECT_ANY_THROW(meta::applyRaiseFormat(store, kNameStoreFormat + 1));
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).format(), kNameStoreFormatWithoutPast);
  EXPECT_EQ(meta::applyRaiseFormat(store, 5), Errno::OK);
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).format(), 5u);
  EXPECT_FALSE(KJ_ASSERT_NONNULL(store.cluster()).hasPast);
}

TEST(Formats, AStoreOfANewerOneIsRefusedAndLeftAsItIs) {
  World w;
  setFormat(w.kv, kNameStoreFormat + 1);
  auto digest = w.kv.digest();
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { StateMachine next(w.kv); })) {
    std::string why = e->getDescription().cStr();
    auto found = std::to_string(kNameStoreFormat + 1), known = std::to_string(kNameStoreFormat);
    EXPECT_TRUE(why.starts_with("the data of this name server is of version " + found)) << why;
    EXPECT_NE(why.find("up to " + known), std::string::npos) << why;
  } else {
    ADD_FAILURE() << "it was opened";
  }
  EXPECT_EQ(w.kv.digest(), digest);
}

}  // namespace
}  // namespace dfs
