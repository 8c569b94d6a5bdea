// J4 to J7: no file silently has less redundancy than its directory promises.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/mixed_history.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

constexpr StoragePolicy kScratch{StorageClass::HDD, 1}, kDatabase{StorageClass::SSD, 3};
using Placings = std::set<std::string>;

struct Bordered : MixedHistory {
  using MixedHistory::MixedHistory;

  Errno link(InodeId ino, InodeId to, const std::string& name) {
    return get(vfs(0).link(ino, to, name, {})).err();
  }
  InodeId copy(InodeId from, InodeId parent, const std::string& name) {
    // The copy has the source's bytes, so the caller removes it before expectContents().
    auto source = get(vfs(0).open(from, O_RDONLY, {}))->handle;
    auto to = begin(parent, name);
    for (uint64_t at = 0, copied = 1; copied != 0; at += copied)
      copied = *get(vfs(0).copyRange(source, at, to.opened.handle, at, 1U << 30, nullptr));
    get(vfs(0).release(source));
    return finish(to);
  }
  std::vector<kj::Promise<void>> startWriters(InodeId directory, const bool& stops) {
    std::vector<kj::Promise<void>> writers;
    writers.reserve(4);
    for (uint32_t i = 0; i < 4; ++i) writers.push_back(writeAndRename(i, directory, &stops));
    return writers;
  }
  Task<void> writeAndRename(uint32_t worker, InodeId parent, const bool* stops) {
    // In directories that its client leases, so that creates and renames are predicted.
    auto& by = vfs(worker % 2);
    auto work = co_await by.mkdir(parent, "work" + std::to_string(worker), 0777, {});
    auto ready = co_await by.mkdir(work->ino, "ready", 0777, {});
    for (int i = 0; !*stops; ++i) {
      auto name = std::to_string(i);
      auto made = co_await by.create(work->ino, name, 0644, O_RDWR | O_CREAT, {});
      auto bytes = sizes[made->attr.ino] = i % 8 == 7 ? kLarge : kSmall;
      auto data = kj::heapArray<kj::byte>(asBytes(textOf(made->attr.ino, bytes)));
      auto written = co_await by.write(made->opened.handle, 0, kj::mv(data), {}, nullptr);
      EXPECT_EQ(written.err(), Errno::OK);
      co_await by.release(made->opened.handle);
      auto err = co_await by.rename(work->ino, name, ready->ino, name, 0, {});
      EXPECT_EQ(err, Errno::OK);
      co_await world.time.timer.afterDelay((stepMs + worker) * kj::MILLISECONDS);
    }
    auto synced = co_await by.fsync(kRootInode, false);
    EXPECT_EQ(synced, Errno::OK);
  }

  uint64_t stepMs = 40;
};

TEST(PolicyHistories, J4NewFilesGetTheNearestPolicy) {
  MixedHistory c;
  auto db = c.mkdirWith("db", kDatabase);
  auto scratch = c.mkdirWith("tmp", kScratch, db);
  auto plain = c.mkdirWith("plain", {}, scratch);
  EXPECT_EQ(c.whereIs(c.put(c.mkdir("below", db), "f", c.kLarge)), "sss");
  EXPECT_EQ(c.whereIs(c.put(scratch, "f")), "h");
  EXPECT_EQ(c.whereIs(c.put(plain, "f")), "ss");
  c.setPolicy(plain, std::nullopt);
  EXPECT_EQ(c.whereIs(c.put(plain, "g")), "h");
  c.expectHealed();
}

TEST(PolicyHistories, J4AnOpenFileGetsItsNextBlocksInTheNewPool) {
  for (uint32_t setter : {0, 1}) {
    MixedHistory c;
    auto top = c.mkdirWith("top", kScratch);
    c.mkdirWith("other", kScratch);  // or its chains would get a second member while they seem empty
    auto file = c.begin(c.mkdir("below", top), "f");
    ASSERT_EQ(c.grow(file, kBlockBytes), Errno::OK);
    c.setPolicy(top, kDatabase, setter);
    ASSERT_EQ(c.grow(file, kBlockBytes + 1), Errno::OK);
    EXPECT_EQ(c.whereIs(c.finish(file)), "h sss");
    c.expectReportedUntilConverted({file.attr.ino});
    c.expectHealed();
  }
}

TEST(PolicyHistories, J4AChangeRacesWithWritersAndAFailover) {
  for (uint64_t killAfterUs : {200, 5'000, 100'000}) {
    SCOPED_TRACE(killAfterUs);
    Bordered c(MixedHistory::hybrid(3), 7 + killAfterUs);
    auto top = c.mkdirWith("top", kScratch);
    bool stops = false;
    c.stepMs = 250;
    auto writers = c.startWriters(top, stops);
    c.pass(1'000);
    auto leader = c.leader().value();
    auto setting = c.vfs(1).policies().set(top, kDatabase, kScratch, {}).eagerlyEvaluate(nullptr);
    c.world.wait(c.world.time.timer.afterDelay(killAfterUs * kj::MICROSECONDS));
    c.killName(leader);
    ASSERT_EQ(c.promptly(60'000, kj::mv(setting)), Errno::OK);
    ASSERT_TRUE(c.passUntil([&]() { return c.leader().has_value(); }, 30'000));
    c.oracle.policyChanged(top, kDatabase);
    auto old = c.oracle.shortfall().underReplicated;
    c.pass(4'000);
    stops = true;
    for (auto& one : writers) ASSERT_TRUE(c.done(60'000, kj::mv(one)));
    EXPECT_GT(c.oracle.files().size(), old.size() + 20);
    c.startName(leader);
    c.expectHealed();
    c.expectReportedUntilConverted(old);
    c.expectHealed();
  }
}

TEST(PolicyHistories, J4ChangesAndConversionsInQuickSuccession) {
  Bordered c;
  auto top = c.mkdir("top");
  bool stops = false;
  auto writers = c.startWriters(top, stops);
  for (uint32_t i = 0; i < 8; ++i) {
    c.pass(100);
    c.setPolicy(top, i % 2 == 0 ? kScratch : kDatabase, i / 2 % 2);
  }
  c.convertAll();
  stops = true;
  for (auto& one : writers) ASSERT_TRUE(c.done(60'000, kj::mv(one)));
  EXPECT_EQ(c.whereAre(c.oracle.files()), Placings{"sss"});
  c.expectHealed();
}

TEST(PolicyHistories, J5NothingLeavesScratchWithOneReplica) {
  Bordered c;
  auto scratch = c.mkdirWith("scratch", kScratch), db = c.mkdirWith("db", kDatabase);
  auto file = c.put(scratch, "f", kBlockBytes + c.kLarge);
  c.put(c.mkdir("tree", scratch), "g");
  c.put(db, "f");
  auto unnamed = c.begin(scratch, "");
  ASSERT_EQ(c.grow(unnamed, c.kSmall), Errno::OK);
  for (auto to : {db, kRootInode}) {
    EXPECT_EQ(c.move(scratch, "f", to), Errno::X_DEV);
    EXPECT_EQ(c.move(scratch, "tree", to), Errno::X_DEV);
    EXPECT_EQ(c.link(file, to, "link"), Errno::X_DEV);
    EXPECT_EQ(c.link(unnamed.attr.ino, to, "link"), Errno::X_DEV);
  }
  EXPECT_EQ(c.get(c.vfs(0).rename(db, "f", scratch, "f", RENAME_EXCHANGE, {})), Errno::X_DEV);

  ASSERT_TRUE(c.get(c.vfs(1).snapshots().create(scratch, "s", {})).ok());
  auto past = c.get(c.vfs(0).past().directoryAt(scratch, "s"))->ino;
  for (auto source : {file, c.get(c.vfs(0).lookup(past, "f"))->ino}) {
    EXPECT_EQ(c.whereIs(c.copy(source, db, "copy")), "sss sss");
    EXPECT_EQ(c.get(c.vfs(0).unlink(db, "copy", {})), Errno::OK);
  }
  EXPECT_EQ(c.move(kRootInode, "scratch", db), Errno::OK);  // it takes its policy along
  EXPECT_EQ(c.whereIs(c.put(scratch, "later")), "h");
  c.pass(5'000);
  EXPECT_FALSE(c.says("POLICY_NOT_MET"));
  c.expectHealed();
}

TEST(PolicyHistories, J5ACloneOrOverwriteOfAMisplacedBlockMeetsThePolicy) {
  Bordered c;
  auto top = c.mkdirWith("top", kScratch);
  auto file = c.put(top, "f", c.kLarge);
  ASSERT_TRUE(c.get(c.vfs(1).snapshots().create(top, "s", {})).ok());
  c.setPolicy(top, kDatabase);
  EXPECT_EQ(c.whereIs(c.copy(file, top, "copy")), "sss");
  // The snapshot shares the block, so the write makes a new one.
  auto handle = c.get(c.vfs(0).open(file, O_RDWR, {}))->handle;
  ASSERT_EQ(c.write(0, handle, c.textOf(file, 10)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(file, false)), Errno::OK);
  EXPECT_EQ(c.whereIs(file), "sss");
}

TEST(PolicyHistories, J6AHardLinkFromBeforeTheBorderIsReported) {
  Bordered c;
  auto scratch = c.mkdir("scratch"), db = c.mkdir("db");
  auto file = c.put(scratch, "f");
  ASSERT_EQ(c.link(file, db, "f"), Errno::OK);
  c.setPolicy(scratch, kScratch);
  c.setPolicy(db, kDatabase);
  c.expectReportedUntilConverted({file});
  EXPECT_EQ(c.whereIs(file), "sss");
  Vfs::Created opened{*c.get(c.vfs(0).getattr(file)), *c.get(c.vfs(0).open(file, O_RDWR, {}))};
  ASSERT_EQ(c.grow(opened, kBlockBytes + 1), Errno::OK);
  EXPECT_EQ(c.whereIs(c.finish(opened)), "sss sss");
}

TEST(PolicyHistories, J6AnUnnamedFileFromBeforeThePolicyIsReportedOnceItHasAName) {
  for (bool isCommitted : {false, true}) {
    Bordered c;
    auto db = c.mkdir("db");
    auto file = c.begin(db, "");
    ASSERT_EQ(c.grow(file, c.kSmall), Errno::OK);
    if (isCommitted) ASSERT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false)), Errno::OK);
    c.setPolicy(db, kDatabase);
    c.pass(5'000);
    ASSERT_EQ(c.link(file.attr.ino, db, "f"), Errno::OK);
    ASSERT_EQ(c.grow(file, kBlockBytes + 1), Errno::OK);
    c.expectReportedUntilConverted({c.finish(file)});
    c.expectHealed();
  }
}

TEST(PolicyHistories, J6AnEvictedClientReplaysAcrossANewBorder) {
  MixedHistory c;
  auto from = c.mkdir("from"), to = c.mkdir("to");
  auto opened = c.begin(from, "old");
  auto old = opened.attr.ino;
  ASSERT_EQ(c.grow(opened, c.kSmall), Errno::OK);
  c.pass(7'000);  // it is committed; after an fsync its rename would wait
  auto fresh = c.begin(to, "fresh");
  ASSERT_EQ(c.grow(fresh, c.kSmall), Errno::OK);
  c.isolate(c.clientName(0));
  ASSERT_EQ(c.promptly(100, c.vfs(0).rename(from, "old", to, "old", 0, {})), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).policies().set(to, kDatabase, std::nullopt, {})), Errno::OK);
  c.oracle.policyChanged(to, kDatabase);
  c.pass(15'000);
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  EXPECT_EQ(c.whereIs(c.finish(fresh)), "sss");
  EXPECT_EQ(c.get(c.vfs(1).lookup(to, "old")).err(), Errno::NO_ENT);  // D5
  EXPECT_EQ(c.get(c.vfs(1).lookup(from, "old"))->ino, old);
  c.expectHealed();
}

TEST(PolicyHistories, J4LeasesKeepTheirPolicyThroughARemountAndACrash) {
  for (bool crashes : {false, true}) {
    CrashRecords records;
    MixedHistory c;
    records.beginRecording(c);
    auto db = c.mkdirWith("db", kDatabase);
    auto below = c.mkdir("below", db), outside = c.mkdir("outside");
    auto file = c.begin(below, "f");
    if (!crashes) ASSERT_EQ(c.grow(file, c.kSmall), Errno::OK);
    capnp::MallocMessageBuilder state;
    if (crashes) {
      records.crash(c, []() {});
    } else {
      auto& transfer = c.vfs(0).transfer();
      ASSERT_TRUE(c.done(60'000, transfer.prepare()));
      ASSERT_TRUE(c.passUntil([&]() { return transfer.settle(0).empty(); }, 10'000));
      transfer.save(state.initRoot<schema::ClientState>());
      c.killClient(0);
      c.startClient(0, state.getRoot<schema::ClientState>().asReader());
    }
    ASSERT_EQ(c.grow(file, kBlockBytes + 1), Errno::OK);
    EXPECT_EQ(c.whereIs(c.finish(file)), "sss sss");
    EXPECT_EQ(c.whereIs(c.put(below, "g")), "sss");
    c.put(outside, "h");
    EXPECT_EQ(c.move(outside, "h", below), Errno::X_DEV);
    c.expectHealed();
  }
}

TEST(PolicyHistories, J6AClientThatIgnoresPoliciesIsReported) {
  MixedHistory c;
  auto db = c.mkdirWith("db", kDatabase);
  auto file = c.put(db, "f", 0);
  c.pass(5'000);
  ASSERT_FALSE(c.says("POLICY_NOT_MET"));
  RawSession faulty(c, c.clientName(1), 1001);
  ASSERT_EQ(faulty.acquire(file), Errno::OK);
  auto allot = faulty.server.allotRequest();
  allot.setBlocks(1);
  auto answer = faulty.ask(allot);
  BlockId block(ChainId(answer.getRanges()[0].getChain()), answer.getRanges()[0].getFirst());
  ASSERT_EQ(faulty.write(block, faulty.id), Errno::OK);
  auto published = faulty.apply([&](What what) {
    what.initPublish().setIno(file.value);
    what.getPublish().setSize(4);
    toWire(RowInfo{0, block, 4, false}, what.getPublish().initRows(1)[0]);
  });
  ASSERT_EQ(published, Errno::OK);
  EXPECT_EQ(rawRename(faulty, db, "f", kRootInode, "f"), Errno::X_DEV);
  faulty.ask(faulty.server.endRequest());
  EXPECT_EQ(c.oracle.wrongNewBlocks().size(), 1U);

  ASSERT_TRUE(c.soon([&]() { return c.says("POLICY_NOT_MET"); }, 10));
  c.killNames();  // nothing of the result is stored
  c.startNames();
  ASSERT_TRUE(c.waitHealthy(60'000));
  c.expectReportedUntilConverted({file});
  EXPECT_EQ(c.whereIs(file), "sss");
}

TEST(PolicyHistories, J4ARestrictedClientGetsOnlyThePoolsOfItsSubtree) {
  auto shape = MixedHistory::hybrid();
  shape.security = SecurityMode::CLOSED;
  MixedHistory c(shape);
  auto db = c.mkdirWith("db", kDatabase);
  auto home = c.mkdir("home", db);
  auto scratch = c.mkdirWith("scratch", kScratch, home);
  StoragePolicy elsewhere{c.kHdd, 3};
  c.mkdirWith("elsewhere", elsewhere);
  c.restartClientAs(1, Role::CLIENT, {.path = "/db/home"});
  EXPECT_EQ(c.whereIs(c.put(home, "f", c.kLarge, 1)), "sss");
  EXPECT_EQ(c.whereIs(c.put(scratch, "g", c.kSmall, 1)), "h");
  EXPECT_EQ(c.move(scratch, "g", home, 1), Errno::X_DEV);
  EXPECT_EQ(c.get(c.vfs(1).policies().set(home, kScratch, std::nullopt, {})), Errno::PERM);

  RawSession session(c, c.clientName(1), 1001);
  auto allot = session.server.allotRequest();
  allot.setBlocks(1);
  toWire(elsewhere, allot.initPolicy());
  EXPECT_EQ(session.ask(allot).getErr(), Errno::PERM);
  // It cannot pass its rename off as acknowledged work.
  auto request = session.applying([&](What what) {
    auto rename = what.initRename();
    rename.setFromParent(scratch.value);
    rename.setFromName(asBytes("g"));
    rename.setToParent(home.value);
    rename.setToName(asBytes("g"));
  });
  request.getCommand().getCredentials().setAcknowledged(true);
  EXPECT_EQ(session.ask(request).getOutcome().getErr(), Errno::CHANGED);  // D5
  c.expectContents(0);
}

TEST(PolicyHistories, J7ConvertedFilesSurviveTheLossOfTheirOldDisks) {
  MixedHistory c;
  auto top = c.mkdirWith("top", kScratch);
  auto files = c.putMany(top, 12, c.kLarge);
  auto before = *c.get(c.vfs(0).getattr(files[0]));
  c.setPolicy(top, kDatabase);
  c.convertAll();
  c.restartAfterPowerCut();
  for (uint32_t i : {0, 1, 2, 3, 5}) c.loseDisk(i);
  c.pass(10'000);
  c.expectContents();
  auto after = *c.get(c.vfs(1).getattr(files[0]));
  EXPECT_TRUE(after.mtime == before.mtime && after.ctime == before.ctime);
}

TEST(PolicyHistories, J2APolicyThatReturnsGetsItsReplicasBack) {
  // Meanwhile its empty chains have the cluster's count, and the client still has ids in them.
  MixedHistory c;
  auto db = c.mkdirWith("db", kDatabase);
  c.put(db, "first");
  c.setPolicy(db, std::nullopt);
  c.pass(30'000);
  c.setPolicy(db, kDatabase);
  EXPECT_EQ(c.whereAre(c.putMany(db, 10)), Placings{"sss"});
  c.expectHealed();
}

TEST(PolicyHistories, J2AChainOutOfUseDoesNotSeemEmptyWhileItsStoresAreDown) {
  MixedHistory c;
  auto db = c.mkdirWith("db", kDatabase);
  auto file = c.put(db, "f");
  c.pass(5'000);
  c.setPolicy(db, std::nullopt);
  auto chain = c.blocksOf(file).at(0).block.chain();
  c.killServers();
  c.startNames();
  for (uint32_t i : {1, 3, 5}) c.startStore(i);
  c.pass(30'000);
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).chains.at(chain).replicas, 3);
}

TEST(PolicyHistories, J6ARestoredBackupKeepsPoliciesAndReportsItsOwnShortfall) {
  MixedHistory c;
  auto db = c.mkdir("db");
  auto old = c.put(db, "old");
  c.setPolicy(db, kDatabase);
  c.put(db, "new");
  auto scratch = c.mkdir("scratch");
  c.pass(70'000);
  kj::Array<kj::byte> backup;
  for (uint32_t i = 0; i < c.stores(); ++i) {
    auto& disk = c.machineOf(c.storeName(i)).disk;
    for (auto& path : disk.files()) {
      if (path.ends_with(".dump")) backup = disk.contents(path);
    }
  }
  // The backup knows neither this policy nor its chains, nor that the file is being converted.
  ASSERT_EQ(c.get(c.vfs(1).policies().set(scratch, kScratch, std::nullopt, {})), Errno::OK);
  c.put(scratch, "forgotten");
  auto keeper = c.begin(kRootInode, "", 1);
  ASSERT_TRUE(c.get<Outcome<uint64_t>>(convertFile(c.vfs(1), old, keeper.opened.handle)).ok());
  c.pass(15'000);

  c.killNames();
  c.machineOf("names").disk.putBack(c.machineOf("new disk").disk.copy());
  kj::ArrayInputStream in(backup);
  c.get<DumpInfo>(loadNames(c.machineOf("names").process("/name")->env, in));
  c.startNames();
  c.pass(40'000);
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  EXPECT_EQ(c.whereIs(c.put(db, "later")), "sss");
  EXPECT_EQ(c.whereIs(c.put(scratch, "later")).size(), 2U);
  c.expectHealed();
  c.expectReportedUntilConverted({old});
  c.expectHealed();
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 10)), Placings{"ss"});
}

}  // namespace
}  // namespace dfs
