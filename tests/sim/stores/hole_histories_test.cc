// Holes within blocks and preallocation: what they count, cost and read as (Q8, Q9, R9).

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/block_history.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

constexpr uint64_t kHoleUnit = kUnitBytes;

struct ThinFile {
  // Of client 0, in the root.
  History& c;
  const char* name = "thin";
  Vfs::Created made = c.make(0, name);
  InodeId ino = made.attr.ino;

  Errno write(uint64_t unit) {
    auto data = kj::heapArray<kj::byte>(asBytes(std::string(kHoleUnit, 'x')));
    return c.get(c.vfs(0).write(made.opened.handle, unit * kHoleUnit, kj::mv(data), {}, nullptr))
        .err();
  }
  Errno change(SpaceChange how, uint64_t unit, uint64_t count) {
    return c.get(c.vfs(0).fallocate(made.opened.handle, how, unit * kHoleUnit, count * kHoleUnit,
                                    how == SpaceChange::PUNCH, nullptr));
  }
  void sync(bool dataOnly = false) { EXPECT_EQ(c.get(c.vfs(0).fsync(ino, dataOnly)), Errno::OK); }
  uint64_t units(uint32_t client = 1) {
    return c.get(c.vfs(client).lookup(kRootInode, name))->allocated / kHoleUnit;
  }
  uint64_t seek(InodeId file, uint64_t unit, bool data) {
    auto handle = c.get(c.vfs(1).open(file, O_RDONLY, {}))->handle;
    return c.get(c.vfs(1).seek(handle, unit * kHoleUnit, data))->orDefault(0) / kHoleUnit;
  }
};

void fillUnitUntold(RawSession& raw, BlockId block, uint32_t unit) {
  auto request = raw.head(block).writeRequest();
  raw.fillWrite(request, block, raw.id);
  request.getUpdate().setOffset(unit * kUnitBytes);
  EXPECT_EQ(raw.ask(request).getErr(), Errno::OK);
}

TEST(HoleHistories, Q8AFullQuotaAllowsOverwritesAndPunchingMakesRoom) {
  History c;
  c.get(c.vfs(1).quotas().set(kRootInode, {4 * kHoleUnit}, {}));
  ThinFile f{c}, other{c, "other"};
  for (auto unit : {1000, 10, 500, 5000}) EXPECT_EQ(f.write(unit), Errno::OK);
  EXPECT_EQ(f.units(), 4U);
  EXPECT_EQ(f.write(11), Errno::QUOTA);
  EXPECT_EQ(f.change(SpaceChange::ALLOCATE, 11, 1), Errno::QUOTA);
  EXPECT_EQ(f.change(SpaceChange::ZERO, 11, 1), Errno::QUOTA);
  EXPECT_EQ(f.change(SpaceChange::ZERO, 10, 1), Errno::OK);
  EXPECT_EQ(f.write(10), Errno::OK);
  EXPECT_EQ(f.change(SpaceChange::PUNCH, 400, 200), Errno::OK);
  EXPECT_EQ(other.write(77), Errno::OK);
  EXPECT_EQ(f.write(500), Errno::QUOTA);
}

TEST(HoleHistories, Q8SnapshotsAndVersionsCountNoHoles) {
  BlockHistory c;
  ThinFile f{c};
  for (auto unit : {9, 20, 50}) f.write(unit);
  auto taken = *c.get(c.vfs(1).snapshots().create(kRootInode, "s", {}));
  EXPECT_EQ(taken.size.bytes, 3 * kHoleUnit);
  f.write(30);
  EXPECT_EQ(f.units(), 4U);
  EXPECT_EQ(f.seek(c.inSnapshot("s", "thin"), 21, true), 50U);
  EXPECT_EQ(f.seek(c.inSnapshot("s", "thin"), 9, false), 10U);
  EXPECT_EQ(nlohmann::json::parse(c.name(0).statusJson())["snapshots"]["heldBytes"], 3 * kHoleUnit);
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  c.pass(1000);
  c.resize(f.made, 0);
  EXPECT_EQ(c.member(0)->queries().store().past().bytes, 4 * kHoleUnit);
  EXPECT_EQ(checkCluster(c, false), std::vector<std::string>());
}

TEST(HoleHistories, Q8RandomChangesCountWhatTheStoresHold) {
  constexpr uint64_t kBlockUnits = BlockHistory::kBlock / kUnitBytes;
  BlockHistory c;
  ThinFile f{c};
  std::string expected(2 * kBlockUnits * kHoleUnit, 0);
  for (int step = 0; step < 150; ++step) {
    auto unit = c.world.random.next() % (2 * kBlockUnits - 20),
         count = 1 + c.world.random.next() % 20;
    auto kind = c.world.random.next() % 7;
    if (kind < 3) {
      auto how = std::array{SpaceChange::ALLOCATE, SpaceChange::PUNCH, SpaceChange::ZERO}[kind];
      ASSERT_EQ(f.change(how, unit, count), Errno::OK);
      if (kind != 0) std::fill_n(&expected[unit * kHoleUnit], count * kHoleUnit, 0);
    } else if (kind == 3) {
      c.resize(f.made, unit * kHoleUnit);
      std::fill_n(&expected[unit * kHoleUnit], expected.size() - unit * kHoleUnit, 0);
    } else {
      ASSERT_EQ(f.write(unit), Errno::OK);
      std::fill_n(&expected[unit * kHoleUnit], kHoleUnit, 'x');
    }
    if (step % 3 != 0) continue;
    auto own = f.units(0);
    ASSERT_EQ(f.units(), own) << step;
    auto found = c.contents(f.ino);
    found.resize(expected.size());
    ASSERT_TRUE(found == expected) << step;
    auto rows = c.member(0)->queries().rows(f.ino, 0, 2, 2);
    for (auto& row : *rows) {
      auto stored = c.store(step % 2).store().allocated(row.block);
      ASSERT_EQ(row.holes.units(), ~stored & unitRange(0, unitsUpTo(row.end))) << step;
    }
    if (step % 30 == 0) c.snapshot(kj::str("s", step).cStr());
  }
}

TEST(HoleHistories, R9FallocateTakesSpaceAndSendsNoZeros) {
  BlockHistory c;
  ThinFile f{c};
  f.write(60);
  f.sync();
  EXPECT_EQ(f.change(SpaceChange::ALLOCATE, 0, 200), Errno::OK);
  EXPECT_EQ(f.units(), 200U);
  EXPECT_GE(c.unitsOnDisk(), 200U);
  EXPECT_EQ(f.change(SpaceChange::ZERO, 50, 100), Errno::OK);
  EXPECT_EQ(f.change(SpaceChange::PUNCH, 5, 20), Errno::OK);
  EXPECT_EQ(f.units(), 180U);
  EXPECT_EQ(c.statistics(0)["stores"]["bytesWritten"], kHoleUnit);
}

TEST(HoleHistories, Q9ASyncedWriteIntoAHoleNeedsNoCommitAndSurvivesItsWriter) {
  History c;
  ThinFile f{c};
  c.pass(25'000);  // until no scan is due
  f.write(100);
  f.sync();
  auto calls = c.nameCalls(0);
  f.write(7);
  f.sync(true);
  EXPECT_EQ(c.nameCalls(0), calls);
  c.killClient(0);
  EXPECT_EQ(c.member(0)->queries().getattr(f.ino)->allocated, kHoleUnit);
  EXPECT_EQ(f.seek(f.ino, 0, true), 7U);
  EXPECT_EQ(f.units(), 1U);
  c.pass(35'000);
  EXPECT_EQ(f.units(), 2U);
}

TEST(HoleHistories, Q9ANewLeaderFindsTheHolesOfAFileFromBeforeFormat9) {
  Restricted c(3);
  ThinFile f{c};
  f.write(100);
  EXPECT_EQ(f.units(), 1U);
  // The rows of such a file record no holes.
  auto raw = c.raw(0);
  ASSERT_EQ(raw->acquire(f.ino), Errno::OK);
  RowInfo row{0, raw->firstBlock(f.ino), 101 * kHoleUnit, false};
  auto publish = [&](What what) {
    what.initPublish().setIno(f.ino.value);
    what.getPublish().setTellsHoles(true);
    toWire(row, what.getPublish().initRows(1)[0]);
  };
  ASSERT_EQ(raw->apply(publish), Errno::OK);
  raw->ask(raw->server.endRequest());
  EXPECT_EQ(f.units(), 101U);
  c.killName(c.leader().value());
  c.pass(35'000);
  EXPECT_EQ(f.units(), 1U);
}

TEST(HoleHistories, Q9WritesOfALyingMountAreCounted) {
  Restricted c;
  ThinFile f{c};
  for (auto unit : {1, 2, 1023}) f.write(unit);
  c.get(c.vfs(0).quotas().set(kRootInode, {1U << 30}, {}));
  c.move(kRootInode, "thin", c.in);
  c.restrict({.path = "/in"});
  c.pass(25'000);  // until no scan is due
  auto units = [&]() { return c.member(0)->queries().getattr(f.ino)->allocated / kHoleUnit; };
  // It first says nothing about holes, and then claims that the block has only holes.
  for (uint32_t round : {0, 1}) {
    auto raw = c.raw(1);
    ASSERT_EQ(raw->acquire(f.ino), Errno::OK);
    RowInfo row{0, raw->firstBlock(f.ino), kBlockBytes, false};
    if (round == 1) row.holes = HoleMap(~UnitSet());
    auto publish = [&](What what) {
      what.initPublish().setIno(f.ino.value);
      what.getPublish().setTellsHoles(round == 1);
      toWire(row, what.getPublish().initRows(1)[0]);
    };
    ASSERT_EQ(raw->apply(publish), Errno::OK);
    EXPECT_EQ(units(), 3 + round);
    fillUnitUntold(*raw, row.block, 10 + round);
    c.pass(18'000);
    EXPECT_EQ(units(), 4 + round);
  }
}

TEST(HoleHistories, Q9HolesClaimedWhileTheStoresAreSilentAreComparedLater) {
  Restricted c;
  auto ino = c.put(c.in, "dense", std::string(8 * kHoleUnit, 'x'));
  c.get(c.vfs(0).quotas().set(kRootInode, {1U << 30}, {}));
  c.restrict({.path = "/in"});
  c.pass(25'000);  // until no scan is due
  auto units = [&]() { return c.member(0)->queries().getattr(ino)->allocated / kHoleUnit; };
  auto raw = c.raw(1);
  ASSERT_EQ(raw->acquire(ino), Errno::OK);
  RowInfo row{0, raw->firstBlock(ino), 8 * kHoleUnit, false, HoleMap(unitRange(0, 7))};
  for (uint32_t i = 0; i < c.stores(); ++i) c.isolate(c.storeName(i));
  raw->apply([&](What what) {
    what.initPublish().setIno(ino.value);
    what.getPublish().setTellsHoles(true);
    toWire(row, what.getPublish().initRows(1)[0]);
  });
  c.pass(8'000);
  ASSERT_EQ(units(), 1U);
  for (uint32_t i = 0; i < c.stores(); ++i) c.unisolate(c.storeName(i));
  c.pass(25'000);
  EXPECT_EQ(units(), 8U);
}

TEST(HoleHistories, Q9FarOverAQuotaOnlyTrustedMountsWriteSparseFiles) {
  Restricted c;
  ThinFile f{c};
  f.write(100);
  auto dense = c.put(c.in, "dense", "x");
  c.move(kRootInode, "thin", c.in);
  c.restrict({.path = "/in"});
  auto trusted = c.raw(0);
  auto large = c.put(c.in, "large", "x");
  ASSERT_EQ(trusted->acquire(large), Errno::OK);
  for (uint64_t index = 1; index <= kReservedBytesMax / kBlockBytes; ++index) {
    auto allot = trusted->server.allotRequest();
    allot.setBlocks(1);
    auto answer = trusted->ask(allot);
    BlockId block(ChainId(answer.getRanges()[0].getChain()), answer.getRanges()[0].getFirst());
    trusted->apply([&](What what) {
      what.initPublish().setIno(large.value);
      what.getPublish().setSize((index + 1) * kBlockBytes);
      toWire(RowInfo{index, block, kBlockBytes, false}, what.getPublish().initRows(1)[0]);
    });
  }
  ASSERT_EQ(c.get(c.vfs(0).quotas().set(kRootInode, {1}, {})), Errno::OK);
  auto restricted = c.raw(1);
  EXPECT_EQ(restricted->acquire(f.ino), Errno::QUOTA);
  EXPECT_EQ(restricted->acquire(dense), Errno::OK);
  EXPECT_EQ(f.write(100), Errno::OK);
}

}  // namespace
}  // namespace dfs
