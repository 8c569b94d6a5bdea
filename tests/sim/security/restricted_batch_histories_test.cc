// Directory leases and write-behind of a root-squash client (A22): what its mount gains, and what
// the name server refuses to any other program on that machine.

#include "common/base/limits.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/quotas.h"
#include "nameserver/meta/store.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/restricted_history.h"

#include <algorithm>
#include <functional>

namespace dfs {
namespace {

constexpr uint32_t kSquashedOwner = 65534;

// --- the mount ---

// A directory in which that client's next create is predicted.
InodeId leasedDirectory(Restricted& c, uint32_t client, const std::string& name = "d") {
  auto directory = c.get(c.vfs(client).mkdir(c.in, name, 0755, {}))->ino;
  KJ_REQUIRE(c.get(c.vfs(client).create(directory, "first", 0644, O_RDWR | O_CREAT, {})).ok());
  c.pass(2'000);
  return directory;
}

InodeId createWhileCutOff(Restricted& c, uint32_t client, InodeId directory) {
  c.isolate(c.clientName(client));
  return c.get(c.vfs(client).create(directory, "queued", 0644, O_RDWR | O_CREAT, {}), 500)
      ->attr.ino;
}

void expectQueuedFile(Restricted& c, uint32_t observer, InodeId directory, InodeId ino) {
  auto found = c.get(c.vfs(observer).lookup(directory, "queued"));
  ASSERT_EQ(found.err(), Errno::OK);
  EXPECT_EQ(found->ino, ino);
  EXPECT_EQ(found->uid, kSquashedOwner);
}

Task<uint32_t> createSmallFiles(Vfs& vfs, InodeId directory, uint32_t count) {
  // Returns how many were shown as squashed.
  uint32_t squashed = 0;
  for (uint32_t i = 0; i < count; ++i) {
    auto name = "f" + std::to_string(i);
    auto made = co_await vfs.create(directory, name, 0644, O_RDWR | O_CREAT, {});
    squashed += made->attr.uid == kSquashedOwner && made->attr.gid == kSquashedOwner;
    auto data = kj::heapArray<kj::byte>(asBytes(name));
    auto written = co_await vfs.write(made->opened.handle, 0, kj::mv(data), {}, nullptr);
    KJ_REQUIRE(written.ok());
    co_await vfs.release(made->opened.handle);
  }
  co_return squashed;
}

TEST(RestrictedBatches, A22SmallFilesCostFewCalls) {
  constexpr uint32_t kFiles = 500;
  Restricted c;
  c.restrict({.rootSquash = true});
  auto directory = leasedDirectory(c, 1);
  auto fromStores = [&]() {
    uint64_t messages = 0;
    for (uint32_t i = 0; i < c.stores(); ++i)
      messages += c.world.network.writes(c.storeName(i), c.nameMachine(0));
    return messages;
  };
  auto nameCalls = c.nameCalls(1), storeCalls = c.storeCalls(1), messages = fromStores();
  EXPECT_EQ(c.get<uint32_t>(createSmallFiles(c.vfs(1), directory, kFiles)), kFiles);
  EXPECT_LE(c.nameCalls(1) - nameCalls, 100U);
  // A15: a store asks at most once for each call, with two messages. The rest are heartbeats.
  storeCalls = c.storeCalls(1) - storeCalls;
  messages = fromStores() - messages;
  RecordProperty("storeCalls", static_cast<int>(storeCalls));
  RecordProperty("messagesFromStores", static_cast<int>(messages));
  EXPECT_LE(storeCalls, kFiles + 10);
  EXPECT_LE(messages, 2 * storeCalls + 100);

  EXPECT_EQ(c.contents(0, directory, "f499"), "f499");
  EXPECT_EQ(c.get(c.vfs(0).lookup(directory, "f499"))->uid, kSquashedOwner);
  EXPECT_EQ(c.get(c.vfs(1).fsync(directory, false)), Errno::OK);
}

TEST(RestrictedBatches, A22TheMountIsRefusedAtOnceWhatTheServerWouldRefuse) {
  Restricted c;
  c.restrict({.rootSquash = true});
  auto directory = leasedDirectory(c, 1);
  auto file = c.unsynced(directory, "file").attr.ino;
  auto set = [&](InodeId ino, SetAttr to) {
    return c.get(c.vfs(1).setattr(ino, to, nullptr, {})).err();
  };
  EXPECT_EQ(c.get(c.vfs(1).create(directory, "n", 04755, O_RDWR | O_CREAT, {})).err(), Errno::PERM);
  EXPECT_EQ(set(file, {.mode = true, .to = {.mode = 04755}}), Errno::PERM);
  EXPECT_EQ(set(file, {.uid = true}), Errno::PERM);
  EXPECT_EQ(set(directory, {.mode = true, .to = {.mode = 02555}}), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).unlink(directory, "file", {})), Errno::ACCESS);
  EXPECT_EQ(c.get(c.vfs(1).fsync(directory, false)), Errno::OK);
}

TEST(RestrictedBatches, A22QueuedCommandsSurviveAFailover) {
  Restricted c(3);
  c.restrict({.rootSquash = true});
  auto directory = leasedDirectory(c, 1);
  auto ino = createWhileCutOff(c, 1, directory);
  c.killName(c.leader().value());
  c.unisolate(c.clientName(1));
  EXPECT_EQ(c.get(c.vfs(1).fsync(directory, false)), Errno::OK);
  expectQueuedFile(c, 0, directory, ino);
}

TEST(RestrictedBatches, A22QueuedCommandsAreReplayedAfterAnEviction) {
  Restricted c;
  c.restrict({.rootSquash = true});
  auto directory = leasedDirectory(c, 1);
  auto ino = createWhileCutOff(c, 1, directory);
  EXPECT_EQ(c.get(c.vfs(0).lookup(directory, "queued")).err(), Errno::NO_ENT);
  c.pass(15'000);
  c.unisolate(c.clientName(1));
  c.pass(20'000);
  expectQueuedFile(c, 0, directory, ino);
  EXPECT_EQ(c.get(c.vfs(1).fsync(directory, false)), Errno::OK);
}

TEST(RestrictedBatches, A22AnEvictionRightAfterALongOutageDropsNoChange) {
  for (bool isSquashed : {false, true}) {
    SCOPED_TRACE(isSquashed);
    Restricted c;
    c.restartClientAs(1, Role::CLIENT, {.rootSquash = isSquashed});
    auto directory = leasedDirectory(c, 1);
    auto ino = createWhileCutOff(c, 1, directory);
    c.pass(200);  // the create is sent, and the next two wait for its reply
    ASSERT_TRUE(
        c.get(c.vfs(1).setattr(ino, {.mode = true, .to = {.mode = 0755}}, nullptr, {}), 500).ok());
    ASSERT_TRUE(
        c.get(c.vfs(1).setattr(ino, {.mtime = true, .to = {.mtime = {7, 0}}}, nullptr, {}), 500)
            .ok());
    c.pass(70'000);  // longer than a command may be backdated

    c.unisolate(c.clientName(1));
    // In steps below a round trip, or a second batch would get through too.
    for (int steps = 0; !c.member(0)->queries().getattr(ino).ok(); ++steps) {
      ASSERT_LT(steps, 300'000);
      c.world.time.timer.afterDelay(100 * kj::MICROSECONDS).wait(c.world.scope);
    }
    c.isolate(c.clientName(1));
    ASSERT_TRUE(c.get(c.vfs(0).getattr(directory)).ok());
    c.pass(15'000);
    c.unisolate(c.clientName(1));
    c.pass(20'000);

    EXPECT_EQ(c.get(c.vfs(1).fsync(directory, false)), Errno::OK);
    EXPECT_EQ(c.get(c.vfs(0).getattr(ino))->mode & 07777, 0755U);
    EXPECT_EQ(c.get(c.vfs(0).getattr(ino))->mtime.sec, 7);
  }
}

TEST(RestrictedBatches, A22ASuccessorBringsTheQueuedCommands) {
  CrashRecords records;
  Restricted c;
  c.restartClientAs(0, Role::CLIENT, {.rootSquash = true});
  records.beginRecording(c);
  auto directory = leasedDirectory(c, 0);
  auto ino = createWhileCutOff(c, 0, directory);
  records.crash(c, [&]() { c.unisolate(c.clientName(0)); });
  expectQueuedFile(c, 1, directory, ino);
}

// --- any other program ---

struct HostileBatches : Restricted {
  using Fill = std::function<void(What)>;
  using Errors = std::vector<Errno>;

  void begin() {
    restartClientAs(0, Role::CLIENT);  // it holds and caches nothing any more
    restrict({.rootSquash = true});
    s = squashedSession();
    auto made = s->ask(s->applying(
        [&](What what) { fillCreate(what, in, "own", 0755, schema::Kind::DIRECTORY); }));
    KJ_REQUIRE(made.hasGrant());
    own = InodeId(made.getOutcome().getIno());
    first = allot(*s);
  }
  kj::Own<RawSession> squashedSession() {
    return kj::heap<RawSession>(*this, clientName(1), ++sessions, true);
  }
  static uint64_t allot(RawSession& session) {
    auto request = session.server.allotRequest();
    request.setInodes(4096);
    return session.ask(request).getFirstInode();
  }
  static Fill create(InodeId parent, uint64_t ino, uint32_t mode = 0644,
                     schema::Kind kind = schema::Kind::FILE) {
    return [=](What what) {
      fillCreate(what, parent, std::to_string(ino), mode, kind);
      what.getCreate().setIno(ino);
    };
  }
  static Fill chmod(uint64_t ino, uint32_t mode) {
    return [=](What what) { fillChmod(what, InodeId(ino), mode); };
  }
  static Fill rename(InodeId from, const std::string& name, InodeId to, const std::string& toName) {
    return [=](What what) {
      auto fields = what.initRename();
      fields.setFromParent(from.value);
      fields.setFromName(asBytes(name));
      fields.setToParent(to.value);
      fields.setToName(asBytes(toName));
    };
  }
  template <typename Request> void fillBatch(Request& request, const std::vector<Fill>& fills) {
    // As root, and dated 1970.
    auto list = request.initCommands(fills.size());
    auto acknowledged = s->lastSequence;
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setGrant(1);
      auto command = list[i].initCommand();
      toWire(RequestId{s->id, ++s->lastSequence}, command.initRequest());
      command.setAckedUpTo(acknowledged);
      command.initCredentials().setCapabilities(UINT64_MAX);
      fills[i](command.getDo());
    }
  }
  template <typename Request> Errors outcomes(RawSession& by, Request request) {
    auto answer = by.ask(request);
    KJ_REQUIRE(answer.getErr() == Errno::OK, nameOf(answer.getErr()));
    Errors all;
    for (auto err : answer.getOutcomes()) all.push_back(err);
    return all;
  }
  Errors send(const std::vector<Fill>& fills) {
    auto request = s->server.applyInOrderRequest();
    fillBatch(request, fills);
    return outcomes(*s, kj::mv(request));
  }

  kj::Own<RawSession> s;  // holds `own`, and `in` unless that was recalled lately
  InodeId own;
  uint64_t first = 0;  // of its inode numbers
};

using BatchErrors = HostileBatches::Errors;

TEST(RestrictedBatches, A22OnlyRootSquashAloneWritesBehind) {
  HostileBatches c;
  for (const Restrictions& restrictions : {Restrictions{.path = "/in"}, Restrictions{.path = "/"},
                                           Restrictions{.readOnly = true, .rootSquash = true},
                                           Restrictions{.fixedUser = true, .uid = 5, .gid = 5}}) {
    c.restrict(restrictions);
    auto session = c.squashedSession();
    EXPECT_FALSE(session->takesOrdered);
    EXPECT_EQ(c.allot(*session), 0U);
    EXPECT_EQ(session->ask(session->server.applyInOrderRequest()).getErr(), Errno::PERM);
  }
  c.restrict({.rootSquash = true});
  EXPECT_TRUE(c.squashedSession()->takesOrdered);
}

TEST(RestrictedBatches, A22ABatchIsSquashedAndMakesNoPrivileges) {
  using schema::Kind;
  HostileBatches c;
  c.begin();
  auto file = c.first;
  ASSERT_EQ(c.send({c.create(c.own, file)}), BatchErrors());
  auto made = c.s->about(c.s->server.getattrRequest(), InodeId(file));
  EXPECT_EQ(made.getAttr().getUid(), kSquashedOwner);
  EXPECT_GE(made.getAttr().getBtime().getSec() + 70, c.now(*c.s) / 1'000'000'000);

  auto setxattr = [file](const char* name) {
    return [file, name](What what) {
      what.initSetxattr().setIno(file);
      what.getSetxattr().setName(asBytes(name));
    };
  };
  auto giveToRoot = [file](What what) {
    what.initSetattr().setIno(file);
    what.getSetattr().getSet().setUid(true);
  };
  std::vector<HostileBatches::Fill> forbidden{c.create(c.own, file + 1, 04755),
                                              c.create(c.own, file + 1, 0666, Kind::BLOCK_DEVICE),
                                              c.chmod(file, 02755),
                                              setxattr("security.capability"),
                                              setxattr("trusted.x"),
                                              setxattr("user.outside-any-quota"),
                                              giveToRoot};
  for (auto& one : forbidden) EXPECT_EQ(c.send({one}), BatchErrors{Errno::PERM});
  EXPECT_EQ(c.send({c.create(c.own, file + 2), c.chmod(file + 2, 04755), c.chmod(file, 0600)}),
            (BatchErrors{Errno::OK, Errno::PERM, Errno::STALE}));
}

TEST(RestrictedBatches, A22ABatchThatMustKeepItsTimesIsNotAppliedLate) {
  HostileBatches c;
  c.begin();
  auto request = c.s->server.applyInOrderRequest();
  request.setKeepTimes(true);
  c.fillBatch(request, {c.create(c.own, c.first)});
  EXPECT_EQ(c.s->ask(request).getErr(), Errno::AGAIN);
  EXPECT_FALSE(c.member(0)->queries().getattr(InodeId(c.first)).ok());
  --c.s->lastSequence;
  EXPECT_EQ(c.send({c.create(c.own, c.first)}), BatchErrors());
  EXPECT_TRUE(c.member(0)->queries().getattr(InodeId(c.first)).ok());
}

TEST(RestrictedBatches, A22ATakeoverIsCheckedLikeABatch) {
  HostileBatches c;
  c.begin();
  auto successor = c.squashedSession();
  auto request = successor->server.takeOverRequest();
  request.initSessions(1).set(0, c.s->id);
  c.fillBatch(request, {c.create(c.own, c.first), c.chmod(c.first, 04755)});
  EXPECT_EQ(c.outcomes(*successor, kj::mv(request)), (BatchErrors{Errno::OK, Errno::PERM}));
  auto attr = c.get(c.vfs(0).getattr(InodeId(c.first)));
  EXPECT_EQ(attr->uid, kSquashedOwner);
  EXPECT_EQ(attr->mode & 07777, 0644U);
}

TEST(RestrictedBatches, A22ABatchUsesOnlyItsOwnNumbersAndLeases) {
  HostileBatches c;
  c.begin();
  auto theirs = c.allot(*c.raw(0));
  for (auto ino : {theirs, theirs + 4096, theirs + (1U << 30), c.secret.value})
    EXPECT_EQ(c.send({c.create(c.own, ino)}), BatchErrors{Errno::INVAL}) << ino;
  for (auto directory : {kRootInode, c.out, InodeId(c.first + 1)})
    EXPECT_EQ(c.send({c.create(directory, c.first)}), BatchErrors{Errno::STALE});

  // A request that has its answer is not checked, so it must take no lease: the inode that gets
  // this number would be the session's.
  ASSERT_EQ(c.send({c.create(c.own, c.first)}), BatchErrors());
  --c.s->lastSequence;
  EXPECT_EQ(c.send({c.create(c.own, theirs + 4096)}), BatchErrors());
  auto full = c.raw(0);
  auto made = full->ask(full->applying([&](What what) { fillCreate(what, c.out, "next"); }));
  ASSERT_EQ(made.getOutcome().getIno(), theirs + 4096);
  EXPECT_EQ(c.s->getattr(c.own), Errno::OK) << "as a holder it would have been evicted";
}

TEST(RestrictedBatches, A22NoLeaseComesWithoutTheRightToChange) {
  HostileBatches c;
  auto closed = c.mkdir(c.in, "closed", 0755);
  c.mkdir(c.in, "open");
  auto plain = c.put(c.in, "plain", "text");
  auto program = c.put(c.in, "program", "text", 04755);
  c.begin();
  auto request = c.s->server.readdirRequest();
  request.setAttrs(true);
  request.setOwn(true);
  auto listing = c.s->about(kj::mv(request), c.in);
  std::set<std::string> offered;
  for (auto entry : listing.getEntries()) {
    if (entry.getGrant() != 0) offered.insert(asString(entry.getName()));
  }
  EXPECT_EQ(offered, (std::set<std::string>{"open", "plain"}));
  EXPECT_EQ(c.s->write(c.s->firstBlock(program), c.s->id), Errno::ACCESS);
  EXPECT_EQ(c.s->write(c.s->firstBlock(plain), c.s->id), Errno::ACCESS);
  ASSERT_EQ(c.s->acquire(plain), Errno::OK);
  EXPECT_EQ(c.s->write(c.s->firstBlock(plain), c.s->id), Errno::OK);

  c.killNames();
  c.startNames();
  ASSERT_EQ(c.s->attach(c.s->id, false), Errno::OK);
  auto claim = c.s->server.claimRequest();
  auto leases = claim.initLeases(3);
  for (unsigned i = 0; auto ino : {kRootInode, closed, program}) {
    leases[i].setIno(ino.value);
    leases[i].setLease(schema::Lease::EXCLUSIVE);
    leases[i].setIsNew(true);
    leases[i++].setSequence(1);
  }
  claim.setLast(true);
  ASSERT_EQ(c.s->ask(claim).getErr(), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  auto full = c.raw(0);
  for (auto ino : {kRootInode, closed, program}) EXPECT_EQ(full->getattr(ino), Errno::OK);
  EXPECT_EQ(c.s->getattr(closed), Errno::OK) << "as a holder it would have been evicted";
}

TEST(RestrictedBatches, A22AQuotaCountsCreatesInDirectoriesOfTheSameBatch) {
  constexpr uint64_t kLimit = 10;
  HostileBatches c;
  ASSERT_EQ(c.get(c.vfs(0).quotas().set(c.in, {1U << 30, kLimit}, {})), Errno::OK);
  c.begin();
  BatchErrors refusals;
  uint64_t next = c.first, created = 0;
  for (int batches = 0; batches < 7 && refusals.empty(); ++batches) {
    InodeId directory(next++);
    std::vector fills{c.create(c.own, directory.value, 0755, schema::Kind::DIRECTORY)};
    while (fills.size() < kOrderedMax) fills.push_back(c.create(directory, next++));
    refusals = c.send(fills);
    created += refusals.empty() ? fills.size() : std::ranges::count(refusals, Errno::OK);
  }
  EXPECT_EQ(std::ranges::count(refusals, Errno::QUOTA), 1);
  EXPECT_LE(created, kLimit + 2 * kReservedInodesMax) << "for its two sessions";
}

TEST(RestrictedBatches, A22AUserAttributeDoesNotEndTheRightToALease) {
  constexpr uint32_t kGroup = 100;
  HostileBatches c;
  auto shared = c.mkdir(c.in, "shared", 0775);
  ASSERT_TRUE(
      c.get(c.vfs(0).setattr(shared, {.gid = true, .to = {.gid = kGroup}}, nullptr, {})).ok());
  c.begin();
  auto lookup = c.s->server.lookupRequest();
  lookup.setParent(c.in.value);
  lookup.setName(asBytes("shared"));
  lookup.setOwn(true);
  ASSERT_NE(c.s->ask(lookup).getGrant(), 0U);
  auto set = c.s->applying([&](What what) {
    what.initSetxattr().setIno(shared.value);
    what.getSetxattr().setName(asBytes("user.x"));
  });
  set.getCommand().getCredentials().setGid(kGroup);
  ASSERT_EQ(c.s->ask(set).getOutcome().getErr(), Errno::OK);
  EXPECT_EQ(c.send({c.rename(c.in, "shared", c.in, "renamed")}), BatchErrors());
}

TEST(RestrictedBatches, A22AWaitingBatchMovesNothingUnderAnotherQuota) {
  using schema::Kind;
  HostileBatches c;
  ASSERT_EQ(c.get(c.vfs(0).quotas().set(c.out, {1U << 30, 100}, {})), Errno::OK);
  c.begin();
  auto target = c.first, tree = c.first + 1, fifo = c.first + 2;
  ASSERT_EQ(c.send({c.create(c.own, target, 0755, Kind::DIRECTORY),
                    c.create(c.own, tree, 0755, Kind::DIRECTORY),
                    c.create(c.own, fifo, 0644, Kind::FIFO)}),
            BatchErrors());
  auto release = [&](uint64_t ino) {
    auto request = c.s->server.releaseRequest();
    request.initLeases(1)[0].setIno(ino);
    request.getLeases()[0].setSequence(1);
    c.s->ask(request);
  };
  // The batch waits for a client that caches the FIFO and does not answer.
  release(fifo);
  ASSERT_TRUE(c.get(c.vfs(0).getattr(InodeId(fifo))).ok());
  c.isolate(c.clientName(0));
  auto request = c.s->server.applyInOrderRequest();
  c.fillBatch(request, {c.rename(c.own, std::to_string(fifo), c.own, "fifo"),
                        c.rename(c.own, std::to_string(tree), InodeId(target), "tree")});
  auto waiting = request.send();
  c.pass(50);

  release(target);
  ASSERT_EQ(rawRename(*c.s, c.own, std::to_string(target), c.out, "target"), Errno::OK);
  auto made = c.s->ask(c.s->applying([&](What what) { fillCreate(what, InodeId(target), "f"); }));
  ASSERT_NE(made.getParentGrant(), 0U);
  c.unisolate(c.clientName(0));
  auto answer = c.get<capnp::Response<schema::Session::ApplyInOrderResults>>(kj::mv(waiting));
  EXPECT_TRUE(answer.hasOutcomes());
  EXPECT_EQ(c.s->lookup(InodeId(target), "tree").getErr(), Errno::NO_ENT);
}

TEST(RestrictedBatches, A22AReplayUsesOnlyNumbersThatItsMachineLeftUnused) {
  HostileBatches c;
  c.begin();
  ASSERT_EQ(c.send({c.create(c.own, c.first)}), BatchErrors());
  auto full = c.raw(0), successor = c.squashedSession();
  auto theirs = c.allot(*full);
  for (auto* session : {c.s.get(), full.get()}) {
    auto died = session->nameServer.diedRequest();
    died.setSession(session->id);
    ASSERT_EQ(session->ask(died).getErr(), Errno::OK);
  }
  auto replay = [&](uint64_t ino, uint32_t mode = 0644) {
    return successor->apply([&](What what) {
      fillCreate(what, c.out, std::to_string(ino), mode);
      what.getCreate().setIno(ino);
      what.getCreate().setReplayed(true);
    });
  };
  EXPECT_EQ(replay(theirs), Errno::INVAL);
  EXPECT_EQ(replay(c.first), Errno::INVAL);
  EXPECT_EQ(replay(c.first + 2, 04755), Errno::PERM);
  EXPECT_EQ(replay(c.first + 2), Errno::OK);
  EXPECT_EQ(replay(c.first + 1), Errno::INVAL) << "it was spent with the higher one";
  EXPECT_EQ(replay(c.first + 3), Errno::OK);
  auto unnamed = [&](What what) {
    fillCreate(what, c.out, "");
    what.getCreate().setIno(theirs + (1U << 30));
    what.getCreate().setReplayed(true);
    what.getCreate().setUnnamed(true);
  };
  EXPECT_EQ(successor->apply(unnamed), Errno::PERM);
}

TEST(RestrictedBatches, A22ARevokedMachineLeavesNoSpareNumbers) {
  HostileBatches c;
  c.begin();
  auto hasSpares = [&]() {
    auto store = c.member(0)->queries().store();
    return store.hasAny(meta::Table::META, meta::key(meta::MetaKey::SPARE_INODES));
  };
  auto live = c.squashedSession();
  ASSERT_NE(c.allot(*live), 0U);
  auto died = live->nameServer.diedRequest();
  died.setSession(c.s->id);
  ASSERT_EQ(live->ask(died).getErr(), Errno::OK);
  ASSERT_TRUE(hasSpares());
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  ASSERT_TRUE(c.passUntil(
      [&]() { return c.member(0)->queries().session(SessionId(live->id)) == nullptr; }, 30'000));
  EXPECT_FALSE(hasSpares());
}

TEST(RestrictedBatches, A22OneCallAllotsNoMoreThanAMountAsksFor) {
  HostileBatches c;
  c.begin();
  auto request = c.s->server.allotRequest();
  request.setInodes(4097);
  EXPECT_EQ(c.s->ask(request).getErr(), Errno::INVAL);
  EXPECT_EQ(c.allot(*c.s), c.first + 4096);
}

}  // namespace
}  // namespace dfs
