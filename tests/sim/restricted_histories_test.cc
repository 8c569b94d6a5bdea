// Histories of restricted clients (A14 to A20). Client 0 has all rights, and client 1 is restricted.
// A RawSession with the key of client 1 stands for any program that this machine might run.

#include "common/posix/file_time.h"
#include "fuse-client/vfs/past.h"
#include "nameserver/session/confinement.h"
#include "tests/sim/raw_session.h"

namespace dfs {
namespace {

using What = schema::Command::Do::Builder;

const std::string kNoBlockText = nameOf(Errno::NO_BLOCK).cStr();

struct Restricted : SecureHistory {
  // /in is the subtree; /out/secret lies outside.
  explicit Restricted(uint32_t members = 1) : SecureHistory(members) {
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
    in = mkdir(kRootInode, "in");
    out = mkdir(kRootInode, "out");
    secret = put(out, "secret", "secret");
  }

  void restrict(const Restrictions& restrictions) {
    restartClientAs(1, Role::CLIENT, restrictions);
  }
  kj::Own<RawSession> raw(uint32_t i) {
    return kj::heap<RawSession>(*this, clientName(i), ++sessions);
  }
  InodeId mkdir(InodeId parent, const std::string& name, uint32_t mode = 0777) {
    return get(vfs(0).mkdir(parent, name, mode, {}))->ino;
  }
  InodeId put(InodeId parent, const std::string& name, const std::string& text,
              uint32_t mode = 0644) {
    auto made = *get(vfs(0).create(parent, name, mode, O_RDWR | O_CREAT | O_EXCL, {}));
    KJ_REQUIRE(write(0, made.opened.handle, text) == Errno::OK);
    KJ_REQUIRE(get(vfs(0).fsync(made.attr.ino, false)) == Errno::OK);
    get(vfs(0).release(made.opened.handle));
    vfs(0).forget(made.attr.ino, 1);
    return made.attr.ino;
  }
  void truncate(InodeId ino, uint64_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    KJ_REQUIRE(get(vfs(0).setattr(ino, set, nullptr, {})).ok());
  }
  void remove(InodeId parent, const std::string& name) {
    KJ_REQUIRE(get(vfs(0).unlink(parent, name, {})) == Errno::OK);
  }
  void move(InodeId from, const std::string& name, InodeId to) {
    KJ_REQUIRE(get(vfs(0).rename(from, name, to, name, 0, {})) == Errno::OK);
  }
  FileHandle handle(uint32_t i, InodeId ino, int flags = O_RDONLY) {
    auto opened = get(vfs(i).open(ino, flags, {}));
    KJ_REQUIRE(opened.ok(), nameOf(opened.err()));
    return opened->handle;
  }
  std::string contents(uint32_t i, InodeId parent, const std::string& name) {
    auto attr = get(vfs(i).lookup(parent, name));
    return attr.ok() ? read(i, handle(i, attr->ino)) : nameOf(attr.err()).cStr();
  }
  Vfs::Created unsynced(InodeId parent, const std::string& name) {
    auto made = *get(vfs(1).create(parent, name, 0644, O_RDWR | O_CREAT, {}));
    KJ_REQUIRE(write(1, made.opened.handle, name) == Errno::OK);
    return made;
  }
  std::set<std::string> trash(uint32_t i, InodeId directory) {
    std::set<std::string> paths;
    auto page = get(vfs(i).past().deleted({directory, "", {}}, true, ""));
    for (auto& entry : page->entries) paths.insert(entry.path);
    return paths;
  }
  uint64_t now(RawSession& session) {
    return nanosOf(fromWire(session.ask(session.server.renewRequest()).getNow()));
  }

  InodeId in, out, secret;
  uint64_t sessions = 1000;
};

void fillCreate(What what, InodeId parent, const std::string& name, uint32_t mode = 0644,
                schema::Kind kind = schema::Kind::FILE) {
  auto create = what.initCreate();
  create.setParent(parent.value);
  create.setName(asBytes(name));
  create.setKind(kind);
  create.setMode(mode);
}

Errno rawRename(RawSession& s, InodeId from, const std::string& name, InodeId to,
                std::string toName) {
  return s.apply([&](What what) {
    auto rename = what.initRename();
    rename.setFromParent(from.value);
    rename.setFromName(asBytes(name));
    rename.setToParent(to.value);
    rename.setToName(asBytes(toName));
  });
}

Errno rawLink(RawSession& s, InodeId ino, InodeId parent) {
  return s.apply([&](What what) {
    what.initLink().setIno(ino.value);
    what.getLink().setParent(parent.value);
    what.getLink().setName(asBytes("link"));
  });
}

void fillChmod(What what, InodeId ino, uint32_t mode) {
  what.initSetattr().setIno(ino.value);
  what.getSetattr().getSet().setMode(true);
  what.getSetattr().setMode(mode);
}

Errno rawSetxattr(RawSession& s, InodeId ino, const std::string& name) {
  return s.apply([&](What what) {
    what.initSetxattr().setIno(ino.value);
    what.getSetxattr().setName(asBytes(name));
  });
}

Errno rawClone(RawSession& s, InodeId from, InodeId to) {
  return s.apply([&](What what) {
    auto clone = what.initClone();
    clone.setFrom(from.value);
    clone.setTo(to.value);
    clone.setCount(1);
    clone.setSize(100);
  });
}

void fillLock(schema::FileLock::Builder to, InodeId ino) {
  FileLock lock;
  lock.ino = ino;
  lock.kind = LockKind::WRITE;
  toWire(lock, to);
}

Errno rawLock(RawSession& s, InodeId ino) {
  auto request = s.server.lockRequest();
  fillLock(request.initLock(), ino);
  return s.ask(request).getErr();
}

template <typename Request>
auto inScope(RawSession& s, Request request, InodeId directory, const std::string& path = "") {
  request.initScope().setDirectory(directory.value);
  request.getScope().setPath(asBytes(path));
  request.getScope().setRoot(kRootInode.value);
  return s.ask(request);
}

auto rawLookupAt(RawSession& s, InodeId directory, const std::string& name, uint64_t at) {
  auto request = s.server.lookupAtRequest();
  request.setDirectory(directory.value);
  request.setName(asBytes(name));
  request.setAt(at);
  request.setRoot(kRootInode.value);
  request.setRowCount(1);
  return s.ask(request);
}

std::map<std::string, Errno> everyCallAbout(RawSession& s, InodeId ino, InodeId in, InodeId own) {
  // `own` is a file in the directory `in`, named "own", whose lease the session holds.
  std::map<std::string, Errno> all;
  auto& server = s.server;
  all["lookup"] = s.lookup(ino, "secret").getErr();
  all["getattr"] = s.getattr(ino);
  all["readdir"] = s.about(server.readdirRequest(), ino).getErr();
  all["readlink"] = s.about(server.readlinkRequest(), ino).getErr();
  all["rows"] = s.about(server.rowsRequest(), ino).getErr();
  all["acquire"] = s.acquire(ino);
  all["getxattr"] = s.about(server.getxattrRequest(), ino).getErr();
  all["listxattr"] = s.about(server.listxattrRequest(), ino).getErr();
  all["lastUse"] = s.about(server.lastUseRequest(), ino).getErr();
  all["lock"] = rawLock(s, ino);
  auto test = server.testLockRequest();
  fillLock(test.initLock(), ino);
  all["testLock"] = s.ask(test).getErr();
  all["lookupAt"] = rawLookupAt(s, ino, "", UINT64_MAX - 1).getErr();
  auto listing = server.readdirAtRequest();
  listing.setDirectory(ino.value);
  all["readdirAt"] = s.ask(listing).getErr();
  all["versions"] = inScope(s, server.versionsRequest(), ino, "secret").getErr();
  all["deleted"] = inScope(s, server.deletedRequest(), ino).getErr();
  all["purge"] = inScope(s, server.purgeRequest(), ino).getErr();
  for (bool sets : {false, true}) {
    auto keeping = server.keepingRequest();
    keeping.setDirectory(sets ? in.value : ino.value);
    if (sets) keeping.initSet().setDirectory(ino.value);
    all[sets ? "set keeping" : "keeping"] = s.ask(keeping).getErr();
  }
  all["create"] = s.apply([&](What what) { fillCreate(what, ino, "new"); });
  all["link from"] = rawLink(s, ino, in);
  all["link into"] = rawLink(s, own, ino);
  all["unlink"] = s.apply([&](What what) {
    what.initUnlink().setParent(ino.value);
    what.getUnlink().setName(asBytes("secret"));
  });
  all["rename from"] = rawRename(s, ino, "secret", in, "taken");
  all["rename into"] = rawRename(s, in, "own", ino, "secret");
  all["setattr"] = s.apply([&](What what) { fillChmod(what, ino, 0); });
  all["setxattr"] = rawSetxattr(s, ino, "user.x");
  all["publish"] = s.apply([&](What what) { what.initPublish().setIno(ino.value); });
  all["punch"] = s.apply([&](What what) { what.initPunch().setIno(ino.value); });
  all["clone from"] = rawClone(s, ino, own);
  all["clone into"] = rawClone(s, own, ino);
  return all;
}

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
  EXPECT_ANY_THROW(s->ask(s->server.applyInOrderRequest()));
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

TEST(RestrictedHistories, ClaimsAfterARestartTakeNothingOutside) {
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.restrict({.path = "/in"});
  auto s = c.raw(1);
  auto block = c.raw(0)->firstBlock(c.secret);
  c.killNames();
  c.startNames();
  ASSERT_EQ(s->attach(s->id, false), Errno::OK);
  auto claim = s->server.claimRequest();
  auto leases = claim.initLeases(4);
  unsigned i = 0;
  for (auto ino : {c.secret, c.out, c.in, own}) {
    leases[i].setIno(ino.value);
    leases[i].setLease(schema::Lease::EXCLUSIVE);
    leases[i++].setSequence(ino == own ? UINT64_MAX - 1 : 1);
  }
  fillLock(claim.initLocks(1)[0], c.secret);
  claim.setLast(true);
  ASSERT_EQ(s->ask(claim).getErr(), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_EQ(s->getattr(c.secret), Errno::STALE);
  EXPECT_EQ(s->read(block, 6, s->id), kNoBlockText);
  auto full = c.raw(0);
  EXPECT_EQ(rawLock(*full, c.secret), Errno::OK);
  EXPECT_LT(s->about(s->server.acquireRequest(), own).getGrant().getSequence(), UINT64_MAX - 1);
}

TEST(RestrictedHistories, AnInventedMomentEndsOnlyItsOwnSession) {
  Restricted c;
  c.restrict({.path = "/in"});
  auto full = c.raw(0), s = c.raw(1);
  EXPECT_EQ(s->attach(s->id, false, {5, 5, 5, 5}), Errno::STALE);
  EXPECT_EQ(s->attach(s->id + 100, true, {5, 5, 5, 5}), Errno::OK);
  c.pass(2000);
  EXPECT_EQ(full->getattr(c.secret), Errno::OK);
  EXPECT_FALSE(full->view().sessions.contains(SessionId(s->id)));
}

TEST(RestrictedHistories, AMachineHasABoundedNumberOfSessions) {
  Restricted c;
  c.restrict({.path = "/in"});
  auto s = c.raw(1);
  kj::Vector<kj::Promise<void>> all;
  size_t started = 2;
  for (uint64_t i = 0; i < kSessionsPerRestrictedMachineMax + 10; ++i) {
    auto request = s->nameServer.attachRequest();
    request.setSession(100'000 + i);
    request.setFresh(true);
    all.add(request.send().then([&](auto&& answer) { started += answer.getErr() == Errno::OK; }));
  }
  ASSERT_TRUE(c.done(60'000, kj::joinPromises(all.releaseAsArray())));
  EXPECT_EQ(started, kSessionsPerRestrictedMachineMax);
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

TEST(RestrictedHistories, NobodyGainsPrivileges) {
  Restricted c;
  auto program = c.put(c.in, "program", "text", 04755), plain = c.put(c.in, "plain", "text");
  c.restrict({.path = "/in"});
  auto s = c.raw(1);
  EXPECT_EQ(s->apply([&](What what) { fillCreate(what, c.in, "n", 04755); }), Errno::PERM);
  EXPECT_EQ(
      s->apply([&](What what) { fillCreate(what, c.in, "n", 0666, schema::Kind::BLOCK_DEVICE); }),
      Errno::PERM);
  EXPECT_EQ(s->apply([&](What what) { fillChmod(what, plain, 02755); }), Errno::PERM);
  for (auto name : {"security.capability", "trusted.x"})
    EXPECT_EQ(rawSetxattr(*s, plain, name), Errno::PERM);
  EXPECT_EQ(s->acquire(program), Errno::PERM);
  EXPECT_EQ(rawLink(*s, program, c.in), Errno::PERM);
  EXPECT_EQ(rawSetxattr(*s, program, "system.posix_acl_access"), Errno::PERM);
  EXPECT_EQ(c.get(c.vfs(1).open(program, O_WRONLY, {})).err(), Errno::PERM);
  EXPECT_EQ(s->apply([&](What what) { fillChmod(what, program, 0755); }), Errno::OK);
  EXPECT_EQ(s->acquire(program), Errno::OK);
}

TEST(RestrictedHistories, AReadOnlyMachineChangesNothing) {
  Restricted c;
  auto own = c.put(c.in, "own", "own");
  c.restrict({.path = "/in", .readOnly = true});
  auto s = c.raw(1);
  auto onFile = everyCallAbout(*s, own, c.in, own),
       onDirectory = everyCallAbout(*s, c.in, c.in, own);
  for (auto call :
       {"acquire", "lock", "setattr", "setxattr", "publish", "punch", "clone from", "link from"})
    EXPECT_EQ(onFile.at(call), Errno::RO_FS) << call;
  for (auto call : {"create", "unlink", "rename from", "purge", "set keeping"})
    EXPECT_EQ(onDirectory.at(call), Errno::RO_FS) << call;
  EXPECT_EQ(s->ask(s->server.allotRequest()).getErr(), Errno::RO_FS);
  EXPECT_EQ(s->write(s->firstBlock(own), s->id), Errno::ACCESS);
  EXPECT_EQ(c.contents(1, c.in, "own"), "own");
  EXPECT_EQ(c.get(c.vfs(1).open(own, O_RDWR, {})).err(), Errno::RO_FS);
}

TEST(RestrictedHistories, AFixedUserIsCheckedForReadsToo) {
  Restricted c;
  auto closed = c.mkdir(c.in, "closed", 0700);
  auto behind = c.put(closed, "behind", "text"), hidden = c.put(c.in, "hidden", "text", 0600);
  auto readable = c.put(c.in, "readable", "text"), removed = c.put(c.in, "removed", "text", 0600);
  auto full = c.raw(0);
  auto blocks = {full->firstBlock(behind), full->firstBlock(hidden), full->firstBlock(removed)};
  c.restrict({.path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  c.remove(c.in, "removed");
  c.pass(8000);
  auto s = c.raw(1);
  auto own = c.unsynced(c.in, "own");
  EXPECT_EQ(own.attr.uid, 1000u);
  auto copied =
      c.get(c.vfs(1).copyRange(c.handle(1, readable), 0, own.opened.handle, 0, 4, nullptr));
  EXPECT_EQ(copied.err(), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).open(hidden, O_RDONLY, {})).err(), Errno::ACCESS);
  EXPECT_EQ(c.get(c.vfs(1).open(readable, O_WRONLY, {})).err(), Errno::ACCESS);

  ASSERT_EQ(s->acquire(own.attr.ino), Errno::OK);
  for (auto& [call, err] : everyCallAbout(*s, behind, c.in, own.attr.ino))
    EXPECT_EQ(err, Errno::ACCESS) << call;
  EXPECT_EQ(s->about(s->server.readdirRequest(), closed).getErr(), Errno::ACCESS);
  EXPECT_EQ(s->about(s->server.rowsRequest(), hidden).getErr(), Errno::ACCESS);
  EXPECT_EQ(s->acquire(readable), Errno::ACCESS);
  EXPECT_EQ(rawClone(*s, removed, own.attr.ino), Errno::ACCESS);
  for (auto block : blocks) EXPECT_EQ(s->read(block, 4, s->id), kNoBlockText);
  auto truncated = s->apply([&](What what) {
    what.initSetattr().setIno(readable.value);
    what.getSetattr().getSet().setSize(true);
    what.getSetattr().setOpenForWrite(true);
  });
  EXPECT_EQ(truncated, Errno::ACCESS);
  EXPECT_EQ(s->apply([&](What what) { fillChmod(what, hidden, 0644); }), Errno::PERM);
}

TEST(RestrictedHistories, ADirectoryThatIsMovedOutLosesNoAcknowledgedWrite) {
  Restricted c(3);
  auto directory = c.mkdir(c.in, "d");
  c.restrict({.path = "/in"});
  EXPECT_EQ(c.vfs(1).root(), c.in);
  auto made = c.unsynced(directory, "unsynced");
  c.move(c.in, "d", c.out);
  c.killName(c.leader().value());
  EXPECT_EQ(c.get(c.vfs(1).fsync(made.attr.ino, false, made.opened.handle)), Errno::OK);
  EXPECT_EQ(c.contents(0, directory, "unsynced"), "unsynced");
  EXPECT_EQ(c.read(1, made.opened.handle), nameOf(Errno::STALE).cStr());
}

TEST(RestrictedHistories, WritesAndFsyncWaitForALeader) {
  Restricted c;
  c.restrict({.path = "/in"});
  auto made = c.unsynced(c.in, "file");
  c.pass(2100);
  c.killNames();
  auto saved =
      c.writing(1, made.opened.handle, "later")
          .then([&](auto&&) { return c.vfs(1).fsync(made.attr.ino, false, made.opened.handle); })
          .eagerlyEvaluate(nullptr);
  c.pass(120'000);
  c.startNames();
  EXPECT_EQ(c.get(kj::mv(saved)), Errno::OK);
  EXPECT_EQ(c.contents(0, c.in, "file"), "later");
}

TEST(RestrictedHistories, AnEndedSessionsWritesAreCommittedOrKept) {
  Restricted c;
  c.restrict({.path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  auto alone = c.unsynced(c.in, "alone"), contested = c.unsynced(c.in, "contested");
  c.isolate(c.clientName(1));
  EXPECT_EQ(c.write(0, c.handle(0, contested.attr.ino, O_RDWR), "theirs"), Errno::OK);
  c.unisolate(c.clientName(1));
  c.pass(20'000);
  EXPECT_EQ(c.get(c.vfs(1).fsync(alone.attr.ino, false, alone.opened.handle)), Errno::OK);
  std::set<std::string> texts;
  auto listing = c.get(c.vfs(0).readdir(c.in, *c.get(c.vfs(0).opendir(c.in)), 2, 100, false));
  for (auto& entry : *listing) texts.insert(c.contents(0, c.in, entry.name));
  EXPECT_EQ(texts, (std::set<std::string>{"alone", "contested", "theirs"}));
}

TEST(RestrictedHistories, AnOpenFileOutlivesItsDirectory) {
  Restricted c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {0, 0}, {})).ok());
  c.restrict({.path = "/in"});
  auto directory = c.get(c.vfs(1).mkdir(c.in, "d", 0755, {}))->ino;
  auto named = c.unsynced(directory, "named"), unnamed = c.unsynced(directory, "");
  EXPECT_EQ(c.get(c.vfs(1).unlink(directory, "named", {})), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).rmdir(c.in, "d", {})), Errno::OK);
  c.vfs(1).forget(directory, 1);
  c.pass(10'000);
  auto full = c.raw(0);
  ASSERT_EQ(full->getattr(directory), Errno::STALE);
  ASSERT_EQ(full->getattr(named.attr.ino), Errno::OK);  // this recalls the lease
  EXPECT_EQ(c.read(1, named.opened.handle), "named");
  EXPECT_TRUE(c.get(c.vfs(1).link(unnamed.attr.ino, c.in, "linked", {})).ok());
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(RestrictedHistories, CallsFailWhileTheMachineIsRevoked) {
  Restricted c;
  auto file = c.put(c.in, "file", "text");
  c.restrict({.path = "/in"});
  auto full = c.raw(0);
  ASSERT_EQ(rawLock(*full, file), Errno::OK);
  FileLock lock;
  lock.kind = LockKind::WRITE;
  auto waiting =
      c.vfs(1).lock(c.handle(1, file), lock, true, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  c.pass(100);
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(waiting), 5000), Errno::ACCESS);
  EXPECT_EQ(c.contents(1, c.in, "file"), nameOf(Errno::ACCESS).cStr());

  VfsOptions options;
  options.nameservers = {c.leaderAddress()};
  auto process = c.machineOf(c.clientName(1)).process("/second");
  auto second = newVfs(process->env, options);
  auto failure = c.get(attempt(second->attach()), 5000);
  EXPECT_TRUE(isRevocation(KJ_ASSERT_NONNULL(failure).getDescription().cStr()));

  c.join(c.clientName(1), Role::CLIENT, {.path = "/in"});
  c.pass(10'000);
  EXPECT_EQ(c.contents(1, c.in, "file"), "text");
  c.unsynced(c.in, "unsaved");
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  EXPECT_TRUE(c.get(attempt(c.vfs(1).detach()), 5000) != nullptr);
}

}  // namespace
}  // namespace dfs
