// Session.applyInOrder, and what a client may get wrong: it is refused, and everybody else goes on.

#include "common/base/limits.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

using namespace sessions_test;

struct Ordered : World {
  uint64_t own = 0;  // a directory that `a` holds exclusively
  uint64_t firstInode = 0, firstGrant = 0;

  Ordered() {
    EXPECT_EQ(attachAs(a), Errno::OK);
    EXPECT_EQ(attachAs(b), Errno::OK);
    auto made = directory(a, "own");
    own = made.getOutcome().getIno();
    EXPECT_EQ(made.getGrant().getLease(), schema::Lease::EXCLUSIVE);
    auto request = a.s().allotRequest();
    request.setInodes(64);
    auto answer = request.send().wait(world.scope);
    firstInode = answer.getFirstInode();
    firstGrant = answer.getFirstGrant();
  }
  Errno attachAs(Client& c) {
    auto request = sessions->nameServer(c.id * 1000).attachRequest();
    fillHello(request);
    request.setSession(c.id);
    request.setFresh(true);
    request.setRemembers(1);
    request.setHost("host");
    request.setNames(schema::Names::DELAYED);
    request.setOwnsDirectories(true);
    request.setCallback(kj::heap<Client::Callback>(c.seen));
    auto answer = request.send().wait(world.scope);
    if (answer.getErr() == Errno::OK) c.session = answer.getSession();
    return answer.getErr();
  }
  capnp::Response<schema::Session::ApplyResults> directory(Client& c, kj::StringPtr name) {
    return apply(c, [&](auto d) {
      auto r = d.initCreate();
      r.setParent(1);
      r.setName(name.asBytes());
      r.setKind(schema::Kind::DIRECTORY);
      r.setMode(0755);
    }).wait(world.scope);
  }
  struct One {
    uint64_t parent;
    std::string name;
    uint64_t ino;
    uint64_t grant;
    schema::Kind kind = schema::Kind::FILE;
  };
  auto send(Client& c, std::vector<One> all) {
    auto request = c.s().applyInOrderRequest();
    auto list = request.initCommands(static_cast<unsigned>(all.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setGrant(all[i].grant);
      auto command = list[i].initCommand();
      command.initRequest().setClient(c.id);
      command.getRequest().setSequence(++c.sequence);
      toWire(Time{1, 0}, command.initTime());
      auto r = command.getDo().initCreate();
      r.setParent(all[i].parent);
      r.setName(kj::StringPtr(all[i].name.c_str()).asBytes());
      r.setKind(all[i].kind);
      r.setMode(0644);
      r.setIno(all[i].ino);
    }
    return request.send();
  }
  std::vector<Errno> outcomes(Client& c, std::vector<One> all) {
    auto answer = send(c, kj::mv(all)).wait(world.scope);
    if (answer.getErr() != Errno::OK) return {answer.getErr()};
    std::vector<Errno> list;
    for (auto err : answer.getOutcomes()) list.push_back(err);
    return list;
  }
  void expectServes() {
    EXPECT_EQ(outcomes(a, {{own, "last", firstInode + 60, firstGrant + 60}}), std::vector<Errno>());
    EXPECT_EQ(create(b, "others").wait(world.scope).getOutcome().getErr(), Errno::OK);
  }
};

TEST(Ordered, AppliesWhatItsSenderHolds) {
  Ordered w;
  EXPECT_EQ(w.outcomes(w.a, {{w.own, "d", w.firstInode, w.firstGrant, schema::Kind::DIRECTORY},
                             {w.firstInode, "f", w.firstInode + 1, w.firstGrant + 1}}),
            std::vector<Errno>());
  w.expectServes();
}

TEST(Ordered, OfAnothersDirectoryNothingIsApplied) {
  Ordered w;
  EXPECT_EQ(w.outcomes(w.b, {{w.own, "x", 0, 0}, {1, "y", 0, 0}}), std::vector<Errno>({Errno::STALE, Errno::STALE}));
  w.expectServes();
}

TEST(Ordered, TooManyAreRefused) {
  Ordered w;
  std::vector<Ordered::One> many(kOrderedMax + 1, Ordered::One{w.own, "x", 0, 0});
  EXPECT_EQ(w.outcomes(w.a, many), std::vector<Errno>({Errno::INVAL}));
  w.expectServes();
}

TEST(Ordered, ANumberThatIsSomebodysInodeIsRefusedAndGivesNoLease) {
  Ordered w;
  auto theirs = w.create(w.b, "theirs").wait(w.world.scope);
  uint64_t ino = theirs.getOutcome().getIno();
  w.release(w.b, ino, theirs.getGrant().getSequence());
  w.getattr(w.b, ino).wait(w.world.scope);  // remembers it
  auto err = w.outcomes(w.a, {{w.own, "x", ino, w.firstGrant}});
  ASSERT_EQ(err.size(), 1u);
  EXPECT_NE(err[0], Errno::OK);
  // Else what `a` did to it next would pass by those who remember it.
  auto asked = w.getattr(w.b, ino);
  EXPECT_TRUE(w.done(asked)) << "the lease on another's file was given away";
  w.expectServes();
}

TEST(Ordered, ANumberThatWasNeverAllottedGivesNoLease) {
  Ordered w;
  for (uint64_t ino : {uint64_t(0), uint64_t(1), w.own, uint64_t(1) << 60, UINT64_MAX}) {
    auto err = w.outcomes(w.a, {{w.own, "x" + std::to_string(ino), ino, w.firstGrant}});
    ASSERT_EQ(err.size(), 1u) << ino;
    EXPECT_NE(err[0], Errno::OK) << ino;
  }
  EXPECT_TRUE(w.a.seen.recalls.empty());
  w.expectServes();
}

TEST(OwnedDirectories, GivesTheOwnerWhatNobodyElseHasToDoWith) {
  Ordered w;
  ASSERT_EQ(w.outcomes(w.a, {{w.own, "f", w.firstInode, 0}, {w.own, "g", w.firstInode + 1, 0}}), std::vector<Errno>());
  auto look = [&w](Client& c, kj::StringPtr name) {
    auto request = c.s().lookupRequest();
    request.setParent(w.own);
    request.setName(name.asBytes());
    request.setOwn(true);
    return request.send().wait(w.world.scope).getGrant();
  };
  auto f = look(w.a, "f");
  EXPECT_NE(f, 0u);
  EXPECT_EQ(look(w.a, "f"), 0u) << "he has it";
  auto wanted = w.getattr(w.b, w.firstInode);
  EXPECT_FALSE(w.done(wanted));
  ASSERT_EQ(w.a.seen.recalls.size(), 1u) << "though nothing was acknowledged";
  EXPECT_EQ(w.a.seen.recalls[0], std::make_pair(w.firstInode, f));
  w.release(w.a, w.firstInode, f);
  EXPECT_EQ(wanted.wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(look(w.a, "f"), 0u) << "two have wanted it";

  EXPECT_EQ(w.getattr(w.b, w.firstInode + 1).wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(look(w.a, "g"), 0u) << "somebody remembers it";
}

}  // namespace
}  // namespace dfs
