// Preconditions (X2), and the record of an evicted session's requests (D5).

#include "nameserver/meta/applied_requests.h"
#include "nameserver/meta/features.h"
#include "tests/support/nameserver/test_world.h"

#include <kj/encoding.h>

namespace dfs {
namespace {

struct ConditionalWorld : TestWorld {
  explicit ConditionalWorld(uint32_t format = kNameStoreFormat) : TestWorld(format) { storage(); }
  Precondition::Expected seen(uint64_t ino) {
    return {InodeId(ino), versionOf(KJ_ASSERT_NONNULL(q.store().inode(InodeId(ino))))};
  }
  Errno renameIf(const char* from, const char* to, const Precondition& precondition) {
    auto message = command([&](auto d) {
      auto rename = d.initRename();
      rename.setFromParent(kRoot);
      rename.setFromName(bytesOf(from));
      rename.setToParent(kRoot);
      rename.setToName(bytesOf(to));
    });
    toWire(precondition, message->getRoot<schema::Entry>().getCommands()[0].initPrecondition());
    return apply(*message).err;
  }
};

TEST(Preconditions, VersionsKeepTheirValues) {
  EXPECT_EQ(versionOf(InodeState{0644, 1, 2, {3, 4}, {5, 6}, {7, 8}}), 0xde715dbe029681cbu);
}

TEST(Preconditions, EveryChangeCountsWhateverTheClockSays) {
  using Change = std::function<Result(ConditionalWorld&, uint64_t ino, const char* name)>;
  std::vector<Change> changes{
      [](auto& w, auto ino, auto) { return w.chmod(ino, 0644); },  // as it was
      [](auto& w, auto ino, auto) { return w.xattr(ino, "user.a", "b"); },
      [](auto& w, auto ino, auto) { return w.truncate(ino, 0); },
      [](auto& w, auto ino, auto) { return w.publish(ino, 1, {}); },
      [](auto& w, auto ino, auto) { return w.link(ino, w.kRoot, "link"); },
      [](auto& w, auto, auto name) {
        w.unlink(w.kRoot, name);
        return w.create(w.kRoot, name);
      },
      [](auto& w, auto, auto name) {
        w.rename(w.kRoot, name, w.kRoot, "away");
        return w.rename(w.kRoot, "away", w.kRoot, name);
      }};
  for (size_t i = 0; i < changes.size(); ++i) {
    for (int64_t seconds : {0, -1, -1000, 1000}) {
      for (const char* name : {"from", "to"}) {
        ConditionalWorld w;
        Precondition seen{w.seen(w.create(w.kRoot, "from").ino),
                          w.seen(w.create(w.kRoot, "to").ino)};
        w.now = w.attr(w.at(w.kRoot, name)).ctime;
        w.now.sec += seconds;
        ASSERT_EQ(changes[i](w, w.at(w.kRoot, name), name).err, Errno::OK) << i;
        EXPECT_EQ(w.renameIf("from", "to", seen), Errno::CHANGED) << i << " " << seconds;
        seen = {w.seen(w.at(w.kRoot, "from")), w.seen(w.at(w.kRoot, "to"))};
        EXPECT_EQ(w.renameIf("from", "to", seen), Errno::OK);
      }
    }
  }
}

TEST(Preconditions, OlderFormatsApplyTheLogAsOlderReleasesDo) {
  ConditionalWorld w(firstFormatWith(Feature::MIRRORS));
  auto ino = w.create(w.kRoot, "from").ino;
  EXPECT_EQ(w.renameIf("from", "to", {{InodeId(ino), 2}}), Errno::OK);
  w.endSession(100);
  auto store = w.q.store();
  EXPECT_EQ(meta::appliedRequestsOf(store, SessionId(100)), std::nullopt);
}

TEST(AppliedRequests, AreThoseThatSucceededAndWereNotAcknowledged) {
  ConditionalWorld w;
  w.client = 100;
  w.acked = 1;
  for (const char* name : {"a", "b", "c", "c", "d"}) w.create(w.kRoot, name);
  w.client = 0;
  w.endSession(100);
  for (int i = 0; i < 2; ++i) w.forgetSession(100);
  auto store = w.q.store();
  EXPECT_EQ(meta::appliedRequestsOf(store, SessionId(100)), (std::vector<uint64_t>{2, 3, 5}));
  auto stored = store.get(meta::Table::META, meta::key(meta::MetaKey::APPLIED_REQUESTS, 100));
  EXPECT_EQ(kj::encodeHex(KJ_ASSERT_NONNULL(stored).slice(9, 33)),
            "020000000000000002000000050000000000000001000000");
}

TEST(AppliedRequests, OnlyThoseOfTheLatestSessionsAreKept) {
  ConditionalWorld w;
  w.watch = false;
  auto store = w.q.store();
  auto record = [](uint64_t session) {
    return meta::key(meta::MetaKey::APPLIED_REQUESTS, session);
  };
  for (uint64_t i = 0; i < meta::kEvictedSessionsKept; ++i)
    store.put(meta::Table::META, record(9000 - i), meta::encodeNumber(i));
  w.endSession(100);
  EXPECT_TRUE(meta::appliedRequestsOf(store, SessionId(100)).has_value());
  EXPECT_TRUE(meta::appliedRequestsOf(store, SessionId(8999)).has_value());
  EXPECT_FALSE(meta::appliedRequestsOf(store, SessionId(9000)).has_value());
}

}  // namespace
}  // namespace dfs
