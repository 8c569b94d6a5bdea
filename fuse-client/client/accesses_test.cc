// Which reads become times of access: the rule, and how few commands it takes.

#include "fuse-client/meta/accesses.h"

#include "tests/support/client/client_world.h"

namespace dfs::fake {
namespace {

struct Told : Accesses::Listener {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("m").process("/data");
  Clock& clock = process->env.clock;
  std::vector<uint64_t> told;
  Time last;
  bool hold = false;
  Signal go;
  Accesses times;

  explicit Told(AccessTimes rule = AccessTimes::RELATIME, bool ofDirectories = true)
      : times(clock, rule, ofDirectories) {
    times.setListener(*this);
  }

  kj::Promise<void> accessesDue(std::vector<Accesses::Access> all) override {
    for (auto& one : all) told.push_back(one.ino.value);
    last = all.back().at;
    if (hold) return go.next();
    return kj::READY_NOW;
  }

  bool isExclusive(InodeId) override { return false; }

  Attr attr(int64_t accessSecAgo, int64_t changeSecAgo, schema::Kind kind = schema::Kind::FILE) {
    Attr a;
    a.ino = InodeId(5);
    a.kind = kind;
    auto now = clock.wallTime().sec;
    a.atime = {now - accessSecAgo, 0};
    a.mtime = a.ctime = {now - changeSecAgo, 0};
    return a;
  }
  void read() { times.accessed(InodeId(5)); }
};

TEST(Accesses, RelatimeTellsTheFirstReadAfterAChangeOrADay) {
  Told t;
  t.read();  // nothing known of it
  t.times.seen(t.attr(10, 20));
  t.read();
  EXPECT_EQ(t.told.size(), 0u);
  t.times.seen(t.attr(20, 10));
  t.read();
  t.read();
  t.world.pass(2000);
  EXPECT_EQ(t.told.size(), 1u);
  t.times.seen(t.attr(20, 20));
  t.read();
  t.world.pass(2000);
  EXPECT_EQ(t.told.size(), 2u);
  t.times.seen(t.attr(24 * 3600, 24 * 3600 + 50));
  t.read();
  t.world.pass(2000);
  EXPECT_EQ(t.told.size(), 3u);
}

TEST(Accesses, AReadAtOnceAfterAChangeComesAfterItByAnyClock) {
  Told t;
  auto changed = t.attr(20, 0);
  changed.ctime.sec += 1;  // as the name server's clock has it
  t.times.seen(changed);
  t.read();
  t.world.pass(2000);
  EXPECT_FALSE(t.last < changed.ctime);
}

TEST(Accesses, NoatimeTellsNothing) {
  Told never(AccessTimes::NEVER);
  never.times.seen(never.attr(20, 10));
  never.read();
  EXPECT_EQ(never.told.size(), 0u);
}

TEST(Accesses, NodiratimeTellsNothingOfDirectories) {
  Told files(AccessTimes::STRICT, false);
  files.times.seen(files.attr(20, 10, schema::Kind::DIRECTORY));
  files.read();
  EXPECT_EQ(files.told.size(), 0u);
}

TEST(Accesses, ManyReadsWithinASecondAreToldOnceMore) {
  Told t(AccessTimes::STRICT);
  t.times.seen(t.attr(10, 20));
  for (int i = 0; i < 100; ++i) t.read();
  EXPECT_EQ(t.told.size(), 0u);
  t.world.pass(600);
  for (int i = 0; i < 100; ++i) t.read();
  EXPECT_EQ(t.told.size(), 1u);
  t.world.pass(2000);
  EXPECT_EQ(t.told.size(), 2u);
}

TEST(Accesses, APendingOneIsShownAndMakesTheNextReadNotDue) {
  Told t;
  auto attr = t.attr(20, 10);
  t.times.seen(attr);
  t.read();
  t.times.seen(attr);
  EXPECT_FALSE(t.times.due(attr.ino));
  t.times.addPending(attr);
  t.world.pass(2000);
  EXPECT_EQ(attr.atime, t.last);
}

TEST(Accesses, AShownTimeIsSentSoonAndAlsoCorrectsLateAttributes) {
  Told t;
  auto unread = t.attr(20, 10), shown = unread, late = unread;
  t.times.seen(unread);
  t.read();
  t.times.show(shown);
  EXPECT_TRUE(unread.atime < shown.atime);
  t.world.pass(150);
  ASSERT_EQ(t.told.size(), 1u);
  EXPECT_EQ(t.last, shown.atime);
  t.times.show(late);
  EXPECT_EQ(late.atime, shown.atime);
  t.times.forget(unread.ino);
  late = unread;
  t.times.show(late);
  EXPECT_EQ(late.atime, unread.atime) << "its record has stayed";
}

TEST(Accesses, AChangeAfterTheReadWinsUnlessALeaseCameFirst) {
  for (bool leaseIsFirst : {false, true}) {
    Told t;
    auto unread = t.attr(20, 10);
    t.times.seen(unread);
    t.read();
    auto changed = t.attr(30, -1), shown = changed;
    t.times.leaseGranted(unread.ino, leaseIsFirst ? unread.ctime : changed.ctime);
    t.times.show(shown);
    EXPECT_EQ(shown.atime != changed.atime, leaseIsFirst);
  }
}

TEST(Accesses, WhoSetsAttributesWaitsForWhatWasRead) {
  Told t(AccessTimes::STRICT);
  t.times.seen(t.attr(10, 20));
  t.hold = true;
  t.read();
  auto known = t.times.known(InodeId(5));
  EXPECT_FALSE(known.poll(t.world.scope));
  t.hold = false;
  t.go.wake();
  t.world.wait(kj::mv(known));
  t.read();  // goes at once if asked for, not half a second later
  t.world.wait(t.times.known(InodeId(5)));
  EXPECT_EQ(t.told.size(), 2u);
  t.world.wait(t.times.allKnown());
}

}  // namespace
}  // namespace dfs::fake
