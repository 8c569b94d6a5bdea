// Mirrors under random changes, kills, changes of direction and hostile senders (E3 to E9).

#include "common/program/config.h"
#include "tests/sim/mirror_history.h"

namespace dfs {
namespace {

void forEachMirrorSeed(uint64_t usual, void (*run)(uint64_t)) {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? usual : std::stoul(seeds)); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    run(seed);
    if (testing::Test::HasFailure()) return;
  }
}

RandomChanges changesOfSource(MirrorHistory& c, uint64_t seed) {
  auto source = c.user->find("source");
  return {*c.user, seed, {source, source, source, c.user->mkdir("away")}};
}

bool hasWords(const std::string& text, const char* words) {
  return text.find(words) != text.npos;
}

TEST(MirrorHistories, E8EachCopyEqualsTheSource) {
  forEachMirrorSeed(12, [](uint64_t seed) {
    MirrorHistory c(seed);
    auto changes = changesOfSource(c, seed);
    for (uint32_t count : {150, 60, 0, 5, 100}) {
      changes.make(count);
      ASSERT_EQ(c.sync(), "");
      ASSERT_EQ(c.state("copy"), c.state("source"));
    }
    EXPECT_EQ(c.verify(), 0U);
    auto copies = c.user->snapshotsOf("copy");
    ASSERT_EQ(copies.size(), 3U);
    EXPECT_EQ(comparable(c.user->scan("copy", copies.back())), c.state("source"));
    EXPECT_EQ(c.user->snapshotsOf("source").size(), 1U);
    EXPECT_EQ(c.fsck(), std::vector<std::string>());
  });
}

TEST(MirrorHistories, E8AnUpdateThatIsKilledAgainAndAgainGoesOnFromItsCheckpoints) {
  forEachMirrorSeed(6, [](uint64_t seed) {
    MirrorHistory c(seed);
    auto changes = changesOfSource(c, seed);
    SimRandom random(seed);
    uint32_t resumed = 0;
    for (int update = 0; update < 3; ++update) {
      changes.make(120);
      uint32_t kills = 0;
      std::string result;
      while ((result = c.sync({.steps = c.kEveryStep,
                               .killAfterMs = random.below(150 + 20 * kills)})) == "killed") {
        ++kills;
        resumed += !c.record()->checkpoint.empty();
      }
      ASSERT_EQ(result, "");
      ASSERT_EQ(c.state("copy"), c.state("source"));
    }
    EXPECT_GT(resumed, 0U);
    EXPECT_EQ(c.user->snapshotsOf("source").size(), 1U);
  });
}

TEST(MirrorHistories, E6APromotedCopyEqualsOneSnapshotWhereverUpdateAndPromotionWereKilled) {
  forEachMirrorSeed(25, [](uint64_t seed) {
    MirrorHistory c(seed);
    auto changes = changesOfSource(c, seed);
    SimRandom random(seed);
    changes.make(120);
    ASSERT_EQ(c.sync(), "");
    auto first = c.state("source");
    changes.make(100);
    auto second = c.state("source");
    c.sync(
        {.steps = seed % 2 == 0 ? c.kEveryStep : StepOptions(), .killAfterMs = random.below(600)});
    for (uint64_t ms = random.below(100); c.record() && !c.promote("copy", ms);) {
      c.pass(1'000);  // its last request may still end the mirror
      ms += random.below(100);
    }
    auto promoted = c.state("copy");
    ASSERT_EQ(promoted, promoted == second ? second : first);
    for (auto& snapshot : c.user->snapshotsOf("copy")) {
      auto contents = comparable(c.user->scan("copy", snapshot));
      EXPECT_TRUE(contents == first || contents == second) << snapshot.name;
    }
    EXPECT_EQ(c.user->write("copy/new", 0, "x"), Errno::OK);
  });
}

TEST(MirrorHistories, E6UpdatesGoOnAfterARollback) {
  forEachMirrorSeed(8, [](uint64_t seed) {
    MirrorHistory c(seed);
    auto changes = changesOfSource(c, seed);
    SimRandom random(seed);
    for (int update = 0; update < 4; ++update) {
      changes.make(80);
      c.sync({.killAfterMs = random.below(400)});
      auto interrupted = c.state("source");
      changes.make(20);
      if (!c.record()->checkpoint.empty()) {  // it was killed in its commit, which is continued
        ASSERT_EQ(c.sync(), "");
        ASSERT_EQ(c.state("copy"), interrupted);
      }
      ASSERT_EQ(c.sync(), "");
      ASSERT_EQ(c.state("copy"), c.state("source"));
    }
  });
}

TEST(MirrorHistories, E8AnUpdateOutlastsAFailover) {
  MirrorHistory c(3, 3);
  changesOfSource(c, 3).make(200);
  MirrorCommand command(c, 2, "copy");
  command.claim();
  MirrorLink link(c, "source", command.directory.env().clock);
  MirrorRound round(command.copy, link.channel, {"source"}, c.told);
  kj::Promise<RoundResult> running = round.run();
  ASSERT_TRUE(c.passUntil([&]() { return link.channel.bytesReceived() > 1000; }, 60'000));
  c.killName(c.leader().value());
  EXPECT_EQ(c.get(kj::mv(running)), RoundResult::UPDATED);
  EXPECT_EQ(c.state("copy"), c.state("source"));
}

TEST(MirrorHistories, E8SendsOnlyWhatHasChangedAndKeepsHoles) {
  MirrorHistory c;
  c.user->mkdir("source/d");
  ASSERT_EQ(c.user->write("source/d/f", 0, std::string(500'000, 'x')), Errno::OK);
  ASSERT_EQ(c.user->write("source/sparse", 1ULL << 40, "end"), Errno::OK);
  ASSERT_EQ(c.sync(), "");
  EXPECT_LT(c.receivedBytes, 510'000U);
  EXPECT_LE(c.user->find("copy/sparse")->allocated, kUnitBytes);
  ASSERT_EQ(c.user->write("source/d/f", 5 * kUnitBytes, std::string(kUnitBytes, 'y')), Errno::OK);
  auto source = c.user->find("source")->ino;
  ASSERT_EQ(c.get(c.vfs(0).rename(source, "d", source, "e", 0, {})), Errno::OK);
  ASSERT_EQ(c.sync(), "");
  EXPECT_LT(c.receivedBytes, 6'000U);
  EXPECT_EQ(c.verify(), 0U);
}

TEST(MirrorHistories, E3NobodyElseChangesAMirrorAndE5NobodyReadsHalfAnUpdate) {
  MirrorHistory c;
  for (int i = 0; i < 40; ++i) c.user->write("source/f" + std::to_string(i), 0, "old");
  ASSERT_EQ(c.sync(), "");
  auto copy = c.user->find("copy")->ino, file = c.user->find("copy/f0")->ino;
  auto& vfs = c.vfs(0);
  EXPECT_EQ(c.user->write("copy/f0", 0, "x"), Errno::RO_FS);
  EXPECT_EQ(c.user->write("copy/new", 0, "x"), Errno::RO_FS);
  EXPECT_EQ(c.get(vfs.unlink(copy, "f0", {})), Errno::RO_FS);
  EXPECT_EQ(c.get(vfs.link(file, kRootInode, "out", {})).err(), Errno::RO_FS);
  EXPECT_EQ(c.get(vfs.rename(copy, "f0", kRootInode, "out", 0, {})), Errno::RO_FS);
  EXPECT_EQ(c.get(vfs.rename(kRootInode, "copy", kRootInode, "moved", 0, {})), Errno::BUSY);
  auto last = c.user->snapshotsOf("copy").back();
  EXPECT_EQ(c.get(vfs.snapshots().remove(last.id, {}, true)), Errno::BUSY);
  Caller user{.uid = 1000};
  EXPECT_EQ(c.get(vfs.offsite().claimMirror(copy, true, user)), Errno::PERM);

  auto before = c.state("copy");
  for (int i = 0; i < 40; ++i) c.user->write("source/f" + std::to_string(i), 0, "new");
  c.user->write("source/added", 0, "new");
  for (uint64_t ms = 10; c.record()->checkpoint.empty(); ms += 10)
    ASSERT_EQ(c.sync({.steps = c.kEveryStep, .killAfterMs = ms}), "killed");
  MirrorCommand fresh(c, 1, "copy");  // The first client may have cached the last copy's listing.
  EXPECT_EQ(c.get(fresh.user.vfs.lookup(copy, "absent")).err(), Errno::BUSY);
  EXPECT_EQ(c.get(vfs.snapshots().create(copy, "half", {})).err(), Errno::BUSY);
  EXPECT_TRUE(c.get(hold(c.user->host, vfs.lookup(copy, kSnapName))).ok());
  EXPECT_EQ(comparable(c.user->scan("copy", last)), before);
}

TEST(MirrorHistories, E8AFrameThatOnlyHeartbeatsFillIsGivenUp) {
  MirrorHistory c;
  auto pipe = kj::newTwoWayPipe();
  MirrorChannel channel(c.client(0).process->env.clock, *pipe.ends[0], *pipe.ends[0]);
  bool hasFailed = false;
  auto receiving = attempt(kj::Promise<kj::Own<IncomingMirrorMessage>>(channel.receive()))
                       .then([&hasFailed](auto tried) { hasFailed = tried.failure != nullptr; })
                       .eagerlyEvaluate(nullptr);
  auto bytes = std::string(kMirrorGreeting) + std::string("\0\0\1\0\0\0\0\0", 8);  // of 64 KiB
  for (int beat = 0; beat < 12; ++beat) {
    ASSERT_FALSE(hasFailed);
    ASSERT_TRUE(c.done(1'000, pipe.ends[1]->write(bytes.data(), bytes.size())));
    bytes.assign(40, '\0');
    c.pass(5'100);
  }
  EXPECT_TRUE(hasFailed);
}

TEST(MirrorHistories, E4AReceiverThatWakesAfterAPromotionChangesNothing) {
  MirrorHistory c;
  auto changes = changesOfSource(c, 5);
  changes.make(100);
  ASSERT_EQ(c.sync(), "");
  auto first = c.state("source");
  changes.make(200);
  MirrorCommand late(c, 2, "copy");
  late.claim();
  MirrorLink link(c, "source", late.directory.env().clock);
  MirrorRound round(late.copy, link.channel, {"source"}, c.told);
  auto running = attempt(kj::Promise<RoundResult>(round.run()));
  ASSERT_TRUE(c.passUntil([&]() { return late.copy.record().updating; }, 60'000));
  c.pass(20);
  c.isolate(c.clientName(2));

  MirrorDirectory directory(c.user->host, {}, c.user->find("copy"), "copy");
  MirrorCopy successor(directory);
  EXPECT_FALSE(c.user->end(successor.claim(false))) << "it was heard a moment ago";
  ASSERT_TRUE(c.user->end(successor.claim(true)));
  c.user->end(successor.promote());
  c.unisolate(c.clientName(2));
  EXPECT_TRUE(c.get(kj::mv(running), 300'000).failure != nullptr);
  c.pass(20'000);
  EXPECT_EQ(c.state("copy"), first);
}

TEST(MirrorHistories, E7APlannedSwitchAndTheWayBackLoseNothing) {
  MirrorHistory c;
  auto source = c.user->find("source");
  RandomChanges(*c.user, 1, {source}).make(150);
  ASSERT_EQ(c.sync(), "");
  std::string active = "source", standby = "copy";
  for (uint64_t seed = 2; seed < 5; ++seed) {
    RandomChanges(*c.user, seed, {c.user->find(active)}).make(60);
    auto file =
        c.get(c.user->tree.create(c.user->find(active), "unsynced" + std::to_string(seed), 0644));
    ASSERT_EQ(c.get(file->write(0, kj::heapArray(dataOf("last words")))), Errno::OK);
    c.seal(active, true);
    EXPECT_EQ(c.get(file->write(0, kj::heapArray(dataOf("late")))), Errno::RO_FS);
    auto wanted = c.state(active);
    EXPECT_EQ(c.sync({.source = standby, .copy = active}), "waits");
    RoundOptions planned{.request = MirrorRequest::PROMOTE_PLANNED};
    ASSERT_EQ(c.sync({.source = active, .copy = standby, .options = planned}), "");
    ASSERT_TRUE(c.promote(standby));
    ASSERT_EQ(c.state(standby), wanted);
    std::swap(active, standby);
    ASSERT_EQ(c.sync({.source = active, .copy = standby}), "");
    EXPECT_LT(c.receivedBytes, 1000U);
  }
  EXPECT_TRUE(c.told.paths.empty());
  auto isHeld = [](auto& snapshot) { return snapshot.onHold; };
  EXPECT_EQ(std::ranges::count_if(c.user->snapshotsOf(active), isHeld), 1);
  EXPECT_EQ(std::ranges::count_if(c.user->snapshotsOf(standby), isHeld), 0);
}

TEST(MirrorHistories, E7DivergedChangesAreListedAndKept) {
  forEachMirrorSeed(6, [](uint64_t seed) {
    MirrorHistory c(seed);
    RandomChanges changes(*c.user, seed, {c.user->find("source")});
    changes.make(150);
    ASSERT_EQ(c.sync(), "");
    changes.make(60);
    ASSERT_EQ(c.user->write("source/late", 0, "only here"), Errno::OK);
    auto diverged = c.state("source");
    ASSERT_TRUE(c.promote());
    RandomChanges(*c.user, seed + 1, {c.user->find("copy")}).make(60);
    c.seal("source", true);
    MirrorHistory::Sync back{.source = "copy", .copy = "source"};
    EXPECT_TRUE(hasWords(c.sync(back), "changes that the source lacks"));
    EXPECT_TRUE(c.told.paths.contains("late"));
    EXPECT_EQ(c.state("source"), diverged);
    back.options.keepsDiverged = true;
    ASSERT_EQ(c.sync(back), "");
    EXPECT_EQ(c.state("source"), c.state("copy"));
    EXPECT_EQ(comparable(c.user->scan("source", c.told.kept.value())), diverged);
  });
}

TEST(MirrorHistories, E7ASourceWithoutACommonSnapshotIsNotFollowedUnasked) {
  MirrorHistory c;
  ASSERT_EQ(c.user->write("source/precious", 0, "data"), Errno::OK);
  ASSERT_EQ(c.sync(), "");
  auto before = c.state("copy");
  // A new directory in its place, even with a snapshot of the same name.
  auto name = c.user->snapshotsOf("source").at(0).name;
  ASSERT_EQ(c.get(c.vfs(0).rename(kRootInode, "source", kRootInode, "old", 0, {})), Errno::OK);
  c.user->mkdir("source");
  c.user->snapshot("source", name);
  EXPECT_TRUE(hasWords(c.sync(), "no snapshot in common"));
  EXPECT_TRUE(hasWords(c.record()->error, "no snapshot in common"));
  EXPECT_EQ(c.state("copy"), before);
  ASSERT_EQ(c.sync({.options = {.keepsDiverged = true}}), "");
  EXPECT_EQ(c.state("copy"), c.state("source"));
  EXPECT_EQ(comparable(c.user->scan("copy", c.told.kept.value())), before);
}

void removeSnapshotsOf(MirrorHistory& c, const std::string& path) {
  for (auto& one : c.user->snapshotsOf(path)) {
    ASSERT_EQ(c.get(c.vfs(0).snapshots().setHold(one.id, false, {})), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).snapshots().remove(one.id, {})), Errno::OK);
  }
}

TEST(MirrorHistories, E12AnUpdateWithoutABaseIsExactWhereverItIsKilled) {
  forEachMirrorSeed(6, [](uint64_t seed) {
    MirrorHistory c(seed);
    auto changes = changesOfSource(c, seed);
    SimRandom random(seed);
    changes.make(150);
    ASSERT_EQ(c.sync(), "");
    auto before = c.state("copy");
    removeSnapshotsOf(c, "source");
    changes.make(80);
    MirrorHistory::Sync how{.options = {.keepsDiverged = true}};
    if (seed % 3 != 0) how.steps = c.kEveryStep;
    std::string result = "killed";
    for (uint32_t kills = 0; result == "killed"; ++kills) {
      how.killAfterMs = random.below(200 + 100 * kills);
      result = c.sync(how);
    }
    ASSERT_EQ(result, "");
    ASSERT_EQ(c.state("copy"), c.state("source"));
    EXPECT_EQ(comparable(c.user->scan("copy", c.told.kept.value())), before);
    changes.make(40);
    ASSERT_EQ(c.sync(), "");
    EXPECT_EQ(c.verify(), 0U);
    EXPECT_EQ(c.fsck(), std::vector<std::string>());
  });
}

TEST(MirrorHistories, E12AnUpdateWithoutABaseSendsOnlyWhatDiffersAndKeepsHoles) {
  MirrorHistory c;
  ASSERT_EQ(c.user->write("source/f", 0, std::string(500'000, 'x')), Errno::OK);
  ASSERT_EQ(c.user->write("source/sparse", 3 * kUnitBytes, std::string(1000, 'x')), Errno::OK);
  ASSERT_EQ(c.sync(), "");
  ASSERT_EQ(c.user->write("source/f", 5 * kUnitBytes, "y"), Errno::OK);
  ASSERT_EQ(c.user->write("source/f", 500'000, "more"), Errno::OK);
  ASSERT_EQ(c.sync({.options = {.full = true}}), "");
  EXPECT_LT(c.receivedBytes, 20'000U);
  EXPECT_LE(c.user->find("copy/sparse")->allocated, kUnitBytes);
  EXPECT_FALSE(c.told.kept.has_value());
  EXPECT_EQ(c.verify(), 0U);
}

TEST(MirrorHistories, E7ACopyThatWasNeverRecordedIsNoCommonSnapshot) {
  // Or the source would lose its last write by following a mirror that was promoted without it.
  MirrorHistory c;
  ASSERT_EQ(c.sync(), "");
  ASSERT_EQ(c.user->write("source/late", 0, "work"), Errno::OK);
  for (uint64_t ms = 0;; ms += 2) {
    c.sync({.killAfterMs = ms});
    c.pass(1'000);
    ASSERT_TRUE(c.promote());
    if (c.state("copy") == c.state("source")) break;
    for (auto& one : c.user->snapshotsOf("copy"))
      ASSERT_EQ(c.user->scan("copy", one).size(), 1U) << one.name << " after " << ms << " ms";
    c.seal("copy", true);
    MirrorCommand command(c, 2, "copy");
    command.claim();
    auto common = command.user.end(command.copy.offer()).bases.at(0);
    ASSERT_TRUE(command.user.end(command.copy.follow(common, true)));
    command.exit();
  }
}

TEST(MirrorHistories, E7APlannedSwitchFailsIfTheSourceIsPromotedMeanwhile) {
  MirrorHistory c;
  ASSERT_EQ(c.sync(), "");
  RandomChanges(*c.user, 1, {c.user->find("source")}).make(200);
  c.seal("source", true);
  MirrorCommand command(c, 2, "copy");
  command.claim();
  MirrorLink link(c, "source", command.directory.env().clock);
  MirrorRound round(command.copy, link.channel,
                    {.sourcePath = "source", .request = MirrorRequest::PROMOTE_PLANNED}, c.told);
  auto running = attempt(kj::Promise<RoundResult>(round.run()));
  ASSERT_TRUE(c.passUntil([&]() { return command.copy.record().updating; }, 60'000));
  MirrorDirectory directory(c.user->host, {}, c.user->find("source"), "source");
  MirrorCopy demoted(directory);
  ASSERT_TRUE(c.user->end(demoted.claim(true)));
  ASSERT_TRUE(c.done(60'000, demoted.unseal()));
  auto tried = c.get(kj::mv(running), 300'000);
  EXPECT_TRUE(hasWords(sentenceOfFailure(KJ_ASSERT_NONNULL(tried.failure)), "not stayed demoted"));
}

TEST(MirrorHistories, E7ADirectoryWithAHardLinkToTheOutsideIsNotUpdated) {
  MirrorHistory c;
  ASSERT_EQ(c.user->write("source/f", 0, "data"), Errno::OK);
  ASSERT_TRUE(c.get(c.vfs(0).link(c.user->find("source/f")->ino, kRootInode, "outside", {})).ok());
  ASSERT_EQ(c.sync(), "");
  ASSERT_TRUE(c.promote());
  c.seal("source", true);
  EXPECT_EQ(c.user->write("outside", 0, "x"), Errno::RO_FS);
  EXPECT_TRUE(
      hasWords(c.sync({.source = "copy", .copy = "source"}), "source/f has a hard link outside"));
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "outside", {})), Errno::OK);
  EXPECT_EQ(c.sync({.source = "copy", .copy = "source"}), "");
}

TEST(MirrorHistories, E9VerifyFindsWhatAnUpdateHasMissed) {
  MirrorHistory c;
  for (auto name : {"source/bytes", "source/gone", "source/one"}) c.user->write(name, 0, "old");
  ASSERT_TRUE(
      c.get(c.vfs(0).link(c.user->find("source/one")->ino, c.user->find("source")->ino, "two", {}))
          .ok());
  ASSERT_EQ(c.sync(), "");
  {
    MirrorCommand faulty(c, 2, "copy");
    faulty.claim();
    auto top = faulty.directory.inode()->ino;
    for (auto name : {"gone", "two"}) c.get(faulty.user.vfs.unlink(top, name, {}));
    for (auto name : {"copy/bytes", "copy/extra"}) faulty.user.write(name, 0, "new");
    auto identity = faulty.user.end(faulty.copy.lastCopy())->identity;
    MirrorGaps noGaps;
    ASSERT_TRUE(c.done(60'000, faulty.copy.commit({.identity = identity}, noGaps)));
    faulty.exit();
  }
  EXPECT_EQ(c.verify(), 5U);
  EXPECT_TRUE(c.told.paths.contains("copy/bytes: its contents differ"));
  EXPECT_TRUE(c.told.paths.contains("copy/gone: it is missing"));
  EXPECT_TRUE(c.told.paths.contains("copy: it has entries that the source lacks"));
  ASSERT_EQ(c.sync({.options = {.full = true}}), "");
  EXPECT_EQ(c.verify(), 0U);
}

void fillHostileStep(SimRandom& random, schema::MirrorStep::Builder step) {
  const char* names[] = {"a", "b", "c", "d", "e", "a/b", "up", "up/secret", ".snap", "..", "", "/"};
  std::string name = names[random.below(random.chance(97) ? 5 : std::size(names))];
  switch (random.below(9)) {
    case 0:
      step.initLocate().setFromTop(random.chance(80));
      return step.getLocate().setPath(dataOf(random.chance(30) ? "up" : name));
    case 1:
      return step.setPark(dataOf(name));
    case 2:
      return step.setRemove(dataOf(name));
    case 3:
      return step.setAttach(dataOf(name));
    case 4:
      step.initWrite().setData(dataOf("overwritten"));
      return;
    case 5:
      return step.initClose().setMode(0777);
    case 6:
      return step.setOpen();
    default:
      step.initCreate().setName(dataOf(random.chance(30) ? "up" : name));
      step.getCreate().initNode().setKind(random.chance(70) ? schema::Kind::DIRECTORY
                                                            : schema::Kind::FILE);
  }
}

TEST(MirrorHistories, E7ASenderCannotReplaceAnOlderCopyByRepeatingItsIdentity) {
  MirrorHistory c;
  for (auto* contents : {"good", "evil"}) {
    ASSERT_EQ(c.user->write("source/f", 0, contents), Errno::OK);
    ASSERT_EQ(c.sync(), "");
  }
  auto copies = c.user->snapshotsOf("copy");
  std::string stream(kMirrorGreeting);
  MirrorEncoder encoder;
  for (int i = 0; i < 4; ++i) {
    OutgoingMirrorMessage message;
    if (i == 0) message.root().initWelcome().setBase(copies.back().identity);
    if (i == 1) message.root().initBegin().setIdentity(copies.front().identity);
    if (i > 1) message.root().setEnd();
    encoder.append(message.root(), stream);
  }
  MirrorCommand command(c, 2, "copy");
  command.claim();
  auto pipe = kj::newTwoWayPipe();
  auto writing = pipe.ends[0]->write(stream.data(), stream.size());
  MirrorChannel channel(command.directory.env().clock, *pipe.ends[1], *pipe.ends[1]);
  MirrorRound round(command.copy, channel, {"source"}, c.told);
  auto tried = c.get(attempt(kj::Promise<RoundResult>(round.run())));
  EXPECT_EQ(exitCodeOf(KJ_ASSERT_NONNULL(tried.failure)), kExitUnsafe);
  EXPECT_EQ(c.user->snapshotsOf("copy").front().id, copies.front().id);
}

TEST(MirrorHistories, E7RetriesAgeOutNoCopyBeforeItsTime) {
  MirrorHistory c;  // every minute, and three are kept
  auto syncAfter = [&c](uint64_t ms) {
    c.pass(ms);
    EXPECT_EQ(c.sync({.isScheduled = true}), "");
    std::vector<uint64_t> ids;
    for (auto& one : c.user->snapshotsOf("copy")) ids.push_back(one.id);
    std::ranges::sort(ids);
    return ids;
  };
  syncAfter(0);
  auto regular = syncAfter(60'000);
  for (int retry = 0; retry < 5; ++retry) {
    auto ids = syncAfter(1'000);
    ASSERT_EQ(ids.size(), 3U);
    ids.pop_back();
    EXPECT_EQ(ids, regular);
  }
  EXPECT_EQ(syncAfter(60'000).front(), regular[1]);
}

TEST(MirrorHistories, E8AHostileSenderChangesNothingOutsideAndNoOlderCopy) {
  MirrorHistory c;
  c.user->mkdir("outside");
  ASSERT_EQ(c.user->write("outside/secret", 0, "secret"), Errno::OK);
  RandomChanges(*c.user, 9, {c.user->find("source")}).make(100);
  ASSERT_TRUE(c.get(c.vfs(0).symlink(c.user->find("source")->ino, "up", "../outside", {})).ok());
  ASSERT_EQ(c.sync(), "");
  auto outside = c.state("outside"), copy = c.state("copy");
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SimRandom random(seed);
    MirrorCommand command(c, 2, "copy");
    command.claim();
    std::string stream(kMirrorGreeting);
    MirrorEncoder encoder;
    for (int i = 0; i < 12; ++i) {
      OutgoingMirrorMessage message;
      if (i == 0)
        message.root().initWelcome().setBase(command.user.end(command.copy.lastCopy())->identity);
      if (i == 1) message.root().initBegin().setIdentity(seed);
      if (i == 2 && random.chance(70)) message.initStep().setOpen();
      if (i > 2) fillHostileStep(random, message.initStep());
      if (i == 11) message.root().setCommitted();
      encoder.append(message.root(), stream);
    }
    auto pipe = kj::newTwoWayPipe();
    auto writing = pipe.ends[0]->write(stream.data(), stream.size());
    MirrorChannel channel(command.directory.env().clock, *pipe.ends[1], *pipe.ends[1]);
    MirrorRound round(command.copy, channel, {"source"}, c.told);
    auto tried = c.get(attempt(kj::Promise<RoundResult>(round.run())));
    ASSERT_EQ(exitCodeOf(KJ_ASSERT_NONNULL(tried.failure)), kExitUnsafe) << seed;
    command.exit();
    ASSERT_EQ(c.state("outside"), outside) << seed;
    ASSERT_EQ(c.state("copy"), copy) << seed;
  }
  EXPECT_EQ(c.user->snapshotsOf("copy").size(), 1U);
  EXPECT_EQ(c.sync(), "");
}

}  // namespace
}  // namespace dfs
