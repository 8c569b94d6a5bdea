// A restricted client reaches no inode, block or version outside its subtree (A14 to A16).

#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

TEST(RestrictedHistories, NoCallTellsAnInodeOutsideFromAnAbsentOne) {
  // Sweeps over all inode numbers in use, of files, versions, trash and orphans, and over random ones.
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.truncate(c.put(c.out, "rewritten", "first"), 0);
  c.put(c.out, "before", "removed before the machine joined");
  c.remove(c.out, "before");
  c.restrict({.path = "/in"});
  auto full = c.raw(0), s = c.raw(1);
  auto after = c.put(c.out, "after", "removed later");
  auto orphan = c.put(c.out, "orphan", "still open");
  c.handle(0, orphan);
  for (auto name : {"after", "orphan"}) c.remove(c.out, name);
  c.pass(8000);
  EXPECT_TRUE(full->askedAbout.contains(orphan));
  EXPECT_TRUE(s->askedAbout.empty());

  std::set<InodeId> inos{kRootInode, InodeId(UINT64_MAX)};
  auto version = inScope(*full, full->server.versionsRequest(), c.out, "rewritten");
  auto trash = inScope(*full, full->server.deletedRequest(), c.out);
  ASSERT_EQ(version.getEntries().size(), 2u);
  ASSERT_EQ(trash.getEntries().size(), 3u);
  for (auto entries : {version.getEntries(), trash.getEntries()}) {
    for (auto entry : entries) inos.emplace(entry.getAttr().getIno());
  }
  for (auto near : {c.out, c.secret, after}) inos.insert({near, InodeId(near.value + 1)});
  for (int i = 0; i < 4; ++i) inos.emplace(c.world.random.next() >> (i * 16));
  for (auto ino : {c.in, own}) inos.erase(ino);
  auto state = [&]() {
    std::string all;
    for (auto ino : inos)
      all += kj::str(full->about(full->server.getattrRequest(), ino).getAttr()).cStr();
    return all;
  };
  auto before = state();
  ASSERT_EQ(s->acquire(own), Errno::OK);
  for (auto ino : inos) {
    for (auto& [call, err] : everyCallAbout(*s, ino, c.in, own))
      EXPECT_EQ(err, Errno::STALE) << call << " of " << ino.value;
    auto accessed = s->ask(s->applying([&](What what) {
      what.initAccessed(1)[0].setIno(ino.value);
      what.getAccessed()[0].initAt().setSec(INT32_MAX);
    }));
    EXPECT_EQ(accessed.getAccessed().size(), 0u);
  }
  EXPECT_EQ(state(), before);
  EXPECT_EQ(c.trash(0, c.out).size(), 3u);

  EXPECT_EQ(s->lookup(c.in, "..").getAttr().getIno(), c.in.value);
  EXPECT_EQ(s->about(s->server.readdirRequest(), c.in).getParent(), c.in.value);
  EXPECT_EQ(asString(s->about(s->server.lastUseRequest(), own).getPath()), "/own");
  EXPECT_EQ(inScope(*s, s->server.versionsRequest(), c.in, "../out/secret").getErr(),
            Errno::NO_ENT);
  EXPECT_EQ(s->view().sessions, std::set{SessionId(s->id)});
  EXPECT_EQ(s->ask(s->server.applyInOrderRequest()).getErr(), Errno::PERM);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(RestrictedHistories, StoresServeNoBlockOutsideUnderAnySession) {
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.restrict({.path = "/in"});
  auto full = c.raw(0), s = c.raw(1);
  auto block = full->firstBlock(c.secret), inside = full->firstBlock(own);
  auto sessions = full->view().sessions;
  sessions.insert({SessionId(), SessionId(c.world.random.next())});
  std::set<BlockId> blocks{block};
  for (uint64_t i = 1; i < 6; ++i)
    blocks.insert({BlockId(block.chain(), i), BlockId(inside.chain(), i)});
  blocks.erase(inside);
  for (auto session : sessions) {
    for (auto one : blocks) {
      for (bool map : {false, true}) {
        auto got = s->read(one, 6, session.value, map);
        EXPECT_TRUE(got == kNoBlockText || got == nameOf(Errno::NOT_LIVE).cStr()) << got;
      }
      auto err = s->write(one, session.value);
      EXPECT_TRUE(err == Errno::ACCESS || err == Errno::NOT_LIVE) << nameOf(err).cStr();
    }
    auto small = s->head(block).readSmallRequest();
    s->fillAt(small.initAt(), block, session.value);
    auto wanted = small.initBlocks(1)[0];
    wanted.setBlock(block.value);
    wanted.setBytes(6);
    wanted.setEpoch(small.getAt().getEpoch());
    EXPECT_EQ(s->ask(small).getContents().size(), 0u);
    auto sums = s->head(block).checksumsRequest();
    s->fillAt(sums.initAt(), block, session.value);
    auto range = sums.initRanges(1)[0];
    range.setBlock(block.value);
    range.setBytes(6);
    range.setEpoch(sums.getAt().getEpoch());
    EXPECT_EQ(s->ask(sums).getResults().size(), 0u);
    auto writes = s->head(block).writeSmallRequest();
    s->fillWrite(writes.initWrites(1)[0], block, session.value);
    EXPECT_EQ(s->ask(writes).getWritten()[0].getErr(), Errno::AGAIN);
  }
  for (uint64_t session : {uint64_t(0), full->id}) {
    auto sync = s->head(block).syncRequest();
    s->fillAt(sync.initAt(), block, session);
    EXPECT_EQ(s->ask(sync).getErr(), Errno::NOT_LIVE);
  }
  EXPECT_NE(c.raw(1)->attach(full->id, false), Errno::OK);
  auto died = s->nameServer.diedRequest();
  died.setSession(full->id);
  EXPECT_NE(s->ask(died).getErr(), Errno::OK);
  auto takeOver = s->server.takeOverRequest();
  takeOver.initSessions(1).set(0, full->id);
  EXPECT_EQ(s->ask(takeOver).getErr(), Errno::STALE);

  EXPECT_EQ(s->read(inside, 3, s->id), "own");
  EXPECT_EQ(s->write(inside, s->id), Errno::ACCESS);
  ASSERT_EQ(s->acquire(own), Errno::OK);
  EXPECT_EQ(s->write(inside, s->id), Errno::OK);
  auto published = s->apply([&](What what) {
    what.initPublish().setIno(own.value);
    what.getPublish().setSize(6);
    auto row = what.getPublish().initRows(1)[0];
    row.setBlock(block.value);
    row.setEnd(6);
  });
  EXPECT_EQ(published, Errno::INVAL);
  EXPECT_EQ(full->read(block, 6, full->id), "secret");
}

TEST(RestrictedHistories, ASharedBlockIsReadOnlyAsFarAsTheFileInsideGoes) {
  Restricted c;
  auto copy = c.put(c.in, "copy", "");
  auto full = c.raw(0);
  for (auto ino : {c.secret, copy}) ASSERT_EQ(full->acquire(ino), Errno::OK);
  ASSERT_EQ(rawClone(*full, c.secret, copy), Errno::OK);
  full->ask(full->server.endRequest());
  c.truncate(copy, 3);
  c.restrict({.path = "/in"});
  auto s = c.raw(1);
  auto block = s->firstBlock(copy);
  ASSERT_EQ(block, c.raw(0)->firstBlock(c.secret));
  ASSERT_EQ(s->acquire(copy), Errno::OK);
  EXPECT_EQ(s->read(block, 3, s->id), "sec");
  EXPECT_EQ(s->read(block, 4, s->id), kNoBlockText);
  EXPECT_EQ(s->write(block, s->id), Errno::ACCESS);
}

TEST(RestrictedHistories, AReadThatRacesWithATruncationGetsTheShorterFile) {
  Restricted c;
  auto file = c.put(c.in, "file", "long text");
  c.restrict({.path = "/in"});
  auto handle = c.handle(1, c.get(c.vfs(1).lookup(c.in, "file"))->ino);
  for (uint32_t i = 0; i < c.stores(); ++i) c.world.network.cut(c.clientName(1), c.storeName(i));
  auto reading = c.vfs(1).read(handle, 0, 100).eagerlyEvaluate(nullptr);
  c.pass(300);
  c.truncate(file, 4);
  c.unisolate(c.clientName(1));
  auto got = c.get(kj::mv(reading));
  ASSERT_EQ(got.err(), Errno::OK);
  EXPECT_EQ(asString(*got), "long");
}

TEST(RestrictedHistories, HistoryEndsAtTheSubtree) {
  // An older directory had the subtree's path; one file comes in with a version, and one goes out.
  Restricted c;
  auto full = c.raw(0);
  auto old = c.mkdir(c.out, "tree");
  auto oldBlock = full->firstBlock(c.put(old, "older", "older"));
  c.remove(old, "older");
  ASSERT_EQ(c.get(c.vfs(0).rmdir(c.out, "tree", {})), Errno::OK);
  auto tree = c.mkdir(c.out, "tree");
  c.restrict({.path = "/out/tree"});
  auto s = c.raw(1);
  auto secretBlock = full->firstBlock(c.secret);
  c.truncate(c.secret, 0);
  c.move(c.out, "secret", tree);
  auto leaving = c.put(tree, "leaving", "leaving");
  auto own = c.put(tree, "own", "own");
  auto gone = c.put(tree, "gone", "gone");
  c.pass(1000);
  auto then = c.now(*full);
  c.pass(1000);
  c.move(tree, "leaving", c.out);
  c.remove(tree, "gone");
  c.pass(8000);

  EXPECT_EQ(c.trash(0, tree), (std::set<std::string>{"gone", "older"}));
  EXPECT_EQ(c.trash(1, tree), std::set<std::string>{"gone"});
  EXPECT_EQ(inScope(*s, s->server.versionsRequest(), tree, "older").getEntries().size(), 0u);
  EXPECT_EQ(inScope(*s, s->server.versionsRequest(), tree, "leaving").getEntries().size(), 0u);
  EXPECT_EQ(rawLookupAt(*full, tree, "leaving", then).getErr(), Errno::OK);
  EXPECT_EQ(rawLookupAt(*s, tree, "leaving", then).getErr(), Errno::NO_ENT);
  for (auto block : {oldBlock, secretBlock, full->firstBlock(leaving)})
    EXPECT_EQ(s->read(block, 1, s->id), kNoBlockText);
  auto kept = rawLookupAt(*s, tree, "gone", then);
  ASSERT_TRUE(kept.getIsKept());
  EXPECT_EQ(s->read(BlockId(kept.getRows()[0].getBlock()), 4, s->id), "gone");
  ASSERT_EQ(s->acquire(own), Errno::OK);
  EXPECT_EQ(rawClone(*s, gone, own), Errno::OK);

  EXPECT_EQ(c.get(c.vfs(1).past().purge({tree, "", {}}))->denied, 0u);
  EXPECT_EQ(c.trash(0, tree), std::set<std::string>{"older"});
  EXPECT_EQ(inScope(*full, full->server.versionsRequest(), c.out, "secret").getEntries().size(),
            2u);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(RestrictedHistories, AReconnectKeepsTheLockOfAFileThatHasLeftTheSubtree) {
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.restrict({.path = "/in"});
  auto s = c.raw(1);
  ASSERT_EQ(rawLock(*s, own), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.in, "own", c.out, "own", 0, {})), Errno::OK);
  ASSERT_EQ(s->attach(s->id, false), Errno::OK);
  auto claim = s->server.claimRequest();
  fillLock(claim.initLocks(1)[0], own);
  claim.setLast(true);
  ASSERT_EQ(s->ask(claim).getErr(), Errno::OK);
  EXPECT_EQ(rawLock(*c.raw(0), own), Errno::AGAIN);
}

TEST(RestrictedHistories, ClaimsAfterARestartTakeNothingOutside) {
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.restrict({.path = "/in"});
  auto s = c.raw(1), locker = c.raw(1);
  auto block = c.raw(0)->firstBlock(c.secret);
  c.killNames();
  c.startNames();
  ASSERT_EQ(locker->attach(locker->id, false), Errno::OK);
  auto lockClaim = locker->server.claimRequest();
  fillLock(lockClaim.initLocks(1)[0], c.secret);
  lockClaim.setLast(true);
  EXPECT_EQ(locker->ask(lockClaim).getErr(), Errno::STALE);  // it must not believe that it has it
  ASSERT_EQ(s->attach(s->id, false), Errno::OK);
  auto claim = s->server.claimRequest();
  auto leases = claim.initLeases(4);
  unsigned i = 0;
  for (auto ino : {c.secret, c.out, c.in, own}) {
    leases[i].setIno(ino.value);
    leases[i].setLease(schema::Lease::EXCLUSIVE);
    leases[i++].setSequence(ino == own ? UINT64_MAX - 1 : 1);
  }
  claim.setLast(true);
  ASSERT_EQ(s->ask(claim).getErr(), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_EQ(s->getattr(c.secret), Errno::STALE);
  EXPECT_EQ(s->read(block, 6, s->id), kNoBlockText);
  auto full = c.raw(0);
  EXPECT_EQ(rawLock(*full, c.secret), Errno::OK);
  EXPECT_LT(s->about(s->server.acquireRequest(), own).getGrant().getSequence(), UINT64_MAX - 1);
}

TEST(RestrictedHistories, ACommandThatWaitedOrIsRepeatedDoesNotFollowAFileOut) {
  Restricted c;
  auto directory = c.mkdir(c.in, "d");
  auto file = c.put(directory, "file", "text"), other = c.put(directory, "other", "text");
  c.restrict({.path = "/in"});
  auto s = c.raw(1), holder = c.raw(1);
  ASSERT_EQ(s->apply([&](What what) { fillChmod(what, other, 0600); }), Errno::OK);
  auto stored = s->lastSequence;
  auto grant = holder->about(holder->server.acquireRequest(), file);
  auto waiting =
      s->applying([&](What what) { fillChmod(what, file, 0777); }).send().then([](auto&& answer) {
        return answer.getOutcome().getErr();
      });
  c.pass(100);
  c.move(c.in, "d", c.out);
  EXPECT_EQ(rawLink(*holder, file, c.in), Errno::STALE);
  auto release = holder->server.releaseRequest();
  release.initLeases(1)[0].setIno(file.value);
  release.getLeases()[0].setSequence(grant.getGrant().getSequence());
  holder->ask(release);
  EXPECT_EQ(c.get(kj::mv(waiting)), Errno::STALE);

  // The stored answer names `other`, and a create is answered with a lease.
  auto repeated = s->ask(s->applying([&](What what) { fillCreate(what, c.in, "new"); }, stored));
  EXPECT_FALSE(repeated.hasGrant());
  EXPECT_FALSE(repeated.hasAttr());
}

TEST(RestrictedHistories, TheStateOfGatewaysIsNeverInside) {
  Restricted c;
  auto state = c.mkdir(kRootInode, ".dfs");
  auto token = c.put(state, "token", "token");
  c.restrict({.rootSquash = true});
  auto s = c.raw(1);
  s->uid = 1000;
  EXPECT_EQ(s->getattr(c.secret), Errno::OK);
  EXPECT_EQ(s->lookup(kRootInode, ".dfs").getErr(), Errno::NO_ENT);
  EXPECT_EQ(s->about(s->server.readdirRequest(), kRootInode).getEntries().size(), 2u);
  EXPECT_EQ(rawLookupAt(*s, kRootInode, ".dfs", c.now(*s)).getErr(), Errno::NO_ENT);
  EXPECT_EQ(rawRename(*s, c.in, "x", kRootInode, ".dfs"), Errno::ACCESS);
  EXPECT_EQ(s->getattr(state), Errno::STALE);
  auto block = c.raw(0)->firstBlock(token);
  c.handle(0, token);
  c.remove(state, "token");
  EXPECT_EQ(s->getattr(token), Errno::STALE);
  EXPECT_EQ(s->read(block, 5, s->id), kNoBlockText);
  EXPECT_EQ(c.trash(1, kRootInode), std::set<std::string>());
  EXPECT_EQ(c.unsynced(c.in, "squashed").attr.uid, 65534u);
}

TEST(RestrictedHistories, A15ACopyAtTheStoresNeedsTheRightToReadWhatItCopies) {
  Restricted c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(c.in, {0, 0}, {})).ok());  // a version would show the tail
  auto own = c.put(c.in, "own", "own, and a tail");
  c.truncate(own, 3);
  c.restrict({.path = "/in"});
  auto s = c.raw(1), full = c.raw(0);
  auto copy = [&](InodeId ino, uint32_t bytes) {
    auto base = full->firstBlock(ino);
    auto allot = s->server.allotRequest();
    allot.setBlocks(1);
    allot.initOnChains(1).set(0, base.chain().value);
    BlockId block(base.chain(), s->ask(allot).getRanges()[0].getFirst());
    auto request = s->head(block).updateRequest();
    auto write = request.initWrites(1)[0];
    s->fillWrite(write, block, s->id);
    write.getAt().setView(s->view().version);
    write.getUpdate().setBase(base.value);
    write.getUpdate().setClearFrom(bytes);
    return s->ask(request).getWritten()[0].getErr();
  };
  EXPECT_EQ(copy(c.secret, 6), Errno::NOT_SUP);
  EXPECT_EQ(copy(own, 10), Errno::NOT_SUP);
  EXPECT_EQ(copy(own, 3), Errno::OK);
}

}  // namespace
}  // namespace dfs
