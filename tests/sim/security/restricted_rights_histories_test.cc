// Which rights a restricted client has inside its subtree, and in the cluster (A17, A18, A20).

#include "nameserver/session/leases/confinement.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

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
    fillHello(request);
    request.setSession(100'000 + i);
    request.setFresh(true);
    all.add(request.send().then([&](auto&& answer) { started += answer.getErr() == Errno::OK; }));
  }
  ASSERT_TRUE(c.done(60'000, kj::joinPromises(all.releaseAsArray())));
  EXPECT_EQ(started, kSessionsPerRestrictedMachineMax);
}

}  // namespace
}  // namespace dfs
