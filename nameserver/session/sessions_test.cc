// Leases and attributes between two mounts, and what becomes of those that fall silent.

#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

using namespace sessions_test;

TEST(Sessions, AReadWaitsForTheHolderAndTwoSessionsPassAFileBackAndForth) {
  World w;
  ASSERT_EQ(w.attach(w.a), Errno::OK);
  ASSERT_EQ(w.attach(w.b), Errno::OK);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  ASSERT_EQ(made.getOutcome().getErr(), Errno::OK);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  EXPECT_EQ(made.getGrant().getLease(), schema::Lease::EXCLUSIVE);

  kj::Promise<void> read = w.getattr(w.b, ino).ignoreResult();
  EXPECT_FALSE(w.done(read));
  ASSERT_EQ(w.a.seen.recalls.size(), 1u);  // The reply has acknowledged the grant (G5).
  EXPECT_EQ(w.a.seen.recalls[0].second, sequence);
  EXPECT_EQ(w.getattr(w.a, ino).wait(w.world.scope).getErr(), Errno::OK);  // its own: at once
  w.release(w.a, ino, sequence);
  EXPECT_TRUE(w.done(read));

  Client* turns[] = {&w.b, &w.a, &w.b};
  auto grant = w.acquire(w.a, ino).wait(w.world.scope).getGrant().getSequence();
  Client* holder = &w.a;
  for (auto next : turns) {
    auto wanted = w.acquire(*next, ino);
    w.release(*holder, ino, grant);
    auto now = wanted.wait(w.world.scope).getGrant().getSequence();
    EXPECT_GT(now, grant);
    w.release(*holder, ino, grant);  // G1: below the latest grant
    EXPECT_EQ(w.acquire(*next, ino).wait(w.world.scope).getGrant().getSequence(), now);
    grant = now;
    holder = next;
  }
}

TEST(Sessions, AMountOfAnotherClusterIsRefusedWhateverItHasSeen) {
  World w;
  auto attach = [&w](Uuid cluster) {
    auto request = w.sessions->nameServer(1).attachRequest();
    fillHello(request);
    request.setSession(7);
    request.setFresh(true);
    toWire(cluster, request.initCluster());
    request.initHeard().setName(99);
    return request.send().wait(w.world.scope).getErr();
  };
  EXPECT_EQ(attach({3, 4}), Errno::WRONG_CLUSTER);
  EXPECT_EQ(attach({1, 2}), Errno::AGAIN);  // our own: this name server was put back
}

TEST(Sessions, WhatACommandHasMadeMayBeKeptUnlessOthersHaveBeenThereSince) {
  World w;
  ASSERT_EQ(w.attach(w.a, true, 1), Errno::OK);
  ASSERT_EQ(w.attach(w.b, true, 1), Errno::OK);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  EXPECT_TRUE(made.getKeep().getName());
  EXPECT_TRUE(made.getKeep().getAttr());
  EXPECT_GE(made.getKeep().getCount(), made.getCount());
  EXPECT_EQ(made.getParent().getIno(), 1u);
  // The answer was lost, and another has removed the file and made a new one.
  w.release(w.a, made.getOutcome().getIno(), made.getGrant().getSequence());
  EXPECT_EQ(w.unlink(w.b, "f").wait(w.world.scope).getOutcome().getErr(), Errno::OK);
  EXPECT_EQ(w.create(w.b, "f").wait(w.world.scope).getOutcome().getErr(), Errno::OK);
  EXPECT_FALSE(w.create(w.a, "f", w.a.sequence).wait(w.world.scope).getKeep().getName());
}

TEST(Sessions, NamesAreOnTheDiskWithTheAnswerUnlessTheClusterOrTheMountDelaysThem) {
  World w;
  auto request = w.sessions->nameServer(101'000).attachRequest();
  fillHello(request);
  request.setSession(w.a.id);
  request.setFresh(true);
  request.setNames(schema::Names::DELAYED);
  auto answer = request.send().wait(w.world.scope);
  ASSERT_TRUE(answer.getDelaysNames());
  w.a.session = answer.getSession();
  ASSERT_EQ(w.attach(w.b), Errno::OK);
  EXPECT_EQ(w.create(w.a, "f").wait(w.world.scope).getOutcome().getErr(), Errno::OK);
  EXPECT_TRUE(w.replicator.later);
  EXPECT_EQ(w.a.s().syncRequest().send().wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_FALSE(w.replicator.later);
  EXPECT_EQ(w.create(w.b, "g").wait(w.world.scope).getOutcome().getErr(), Errno::OK);
  EXPECT_FALSE(w.replicator.later);
  // Where bytes lie is never delayed.
  auto size = w.apply(w.a, [](auto d) {
    auto r = d.initSetattr();
    r.setIno(1);
    r.initSet().setSize(true);
  });
  size.wait(w.world.scope);
  EXPECT_FALSE(w.replicator.later);
}

TEST(Sessions, ASilentHolderIsEndedOnlyWhenSomebodyNeedsItAndPassesOnOnlyWhenFenced) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno();
  for (int i = 0; i < 10; ++i) {
    w.world.pass(3000);
    w.renew(w.b);
  }
  EXPECT_TRUE(w.queries.session(SessionId(101)) != nullptr);  // S2: nobody needs it

  auto wanted = w.acquire(w.b, ino);
  w.world.pass(2000);
  EXPECT_TRUE(w.queries.session(SessionId(101)) == nullptr);
  EXPECT_FALSE(w.done(wanted));  // C3: not settled
  w.cluster.fence->open();
  EXPECT_EQ(wanted.wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(w.attach(w.a, false), Errno::STALE);
}

TEST(Sessions, ADeathThatIsToldEndsTheSessionAtOnce) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno();
  auto wanted = w.acquire(w.b, ino);
  w.world.pass(1000);
  EXPECT_FALSE(w.done(wanted));
  auto died = [&](uint64_t session) {
    auto request = w.sessions->nameServer(9).diedRequest();
    request.setSession(session);
    return request.send().wait(w.world.scope).getErr();
  };
  EXPECT_EQ(died(7), Errno::STALE);
  EXPECT_EQ(died(101), Errno::OK);
  EXPECT_TRUE(w.queries.session(SessionId(101)) == nullptr);
  EXPECT_FALSE(w.done(wanted));  // C3: not settled
  w.cluster.fence->open();
  EXPECT_EQ(wanted.wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(died(101), Errno::STALE);
}

TEST(Sessions, TheFirstPhaseWaitsForClaimsAndEndsWhoDoesNotClaim) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  w.restart();
  EXPECT_FALSE(w.sessions->serving());
  EXPECT_TRUE(w.cluster.paused);
  EXPECT_EQ(w.attach(w.b, false), Errno::OK);
  w.claim(w.b, {});
  kj::Promise<void> read = w.getattr(w.b, ino).ignoreResult();
  EXPECT_FALSE(w.done(read));
  EXPECT_EQ(w.attach(w.a, false), Errno::OK);
  w.claim(w.a, {{ino, sequence}});
  EXPECT_TRUE(w.sessions->serving());
  EXPECT_FALSE(w.done(read));  // it meets the claim
  ASSERT_FALSE(w.a.seen.recalls.empty());
  w.release(w.a, ino, sequence);
  EXPECT_TRUE(w.done(read));

  w.restart();
  w.cluster.fence->open();
  EXPECT_EQ(w.attach(w.b, false), Errno::OK);
  w.claim(w.b, {});
  w.world.pass(20000);
  EXPECT_FALSE(w.sessions->serving());  // nobody waits
  auto late = w.getattr(w.b, ino);
  w.world.pass(1000);
  EXPECT_TRUE(w.sessions->serving());
  EXPECT_TRUE(w.queries.session(SessionId(101)) == nullptr);
  EXPECT_EQ(late.wait(w.world.scope).getErr(), Errno::OK);
}

TEST(Sessions, S5OfTwoClaimsToOneLeaseTheLaterGrantWins) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  w.restart();
  w.attach(w.a, false);
  w.attach(w.b, false);
  w.claim(w.a, {{ino, sequence}});
  w.claim(w.b, {{ino, sequence + 1}});
  w.world.pass(100);
  EXPECT_FALSE(w.a.seen.recalls.empty());
  EXPECT_TRUE(w.b.seen.recalls.empty());
}

TEST(Sessions, N6NobodyIsServedBeforeTheStoresWereHeard) {
  World w;
  w.cluster.witnesses = kj::heap<Gate>();
  w.beginTerm();
  EXPECT_EQ(w.attach(w.a), Errno::OK);
  auto made = w.create(w.a, "f").eagerlyEvaluate(nullptr);
  w.world.pass(1000);
  EXPECT_FALSE(made.poll(w.world.scope));
  w.cluster.witnesses->open();
  w.world.pass(1000);
  EXPECT_TRUE(made.poll(w.world.scope));
}

TEST(Sessions, AClientIsRefusedWithASentenceThatSpeaksANewerVersionAndWaitsIfItHasSeenMore) {
  World w;
  auto attach = [&](uint32_t version, uint64_t name) {
    auto request = w.sessions->nameServer(1).attachRequest();
    fillHello(request);
    request.setSession(7);
    request.setFresh(true);
    request.setVersion(version);
    request.initHeard().setName(name);
    return request.send().wait(w.world.scope);
  };
  auto newer = attach(2, 0);
  EXPECT_EQ(newer.getErr(), Errno::REFUSED);
  std::string why = newer.getWhy().cStr();
  EXPECT_NE(why.find("version 2"), std::string::npos) << why;
  EXPECT_NE(why.find("up to 1"), std::string::npos) << why;
  EXPECT_EQ(attach(1, 99).getErr(), Errno::AGAIN);
  EXPECT_EQ(attach(0, 0).getErr(), Errno::OK);
}

TEST(Sessions, N7AClientOlderThanThePreviousReleaseIsToldWhatToDo) {
  World w;
  for (bool takesEarlyRecalls : {false, true}) {
    auto request = w.sessions->nameServer(1).attachRequest();
    fillPreviousHello(request);
    request.setSession(7);
    request.setFresh(true);
    request.setTakesEarlyRecalls(takesEarlyRecalls);
    request.setTakesAccessTimes(!takesEarlyRecalls);
    auto answer = request.send().wait(w.world.scope);
    EXPECT_EQ(answer.getErr(), Errno::REFUSED);
    std::string why = answer.getWhy().cStr();
    EXPECT_TRUE(why.starts_with("this program is older than 0.12.0")) << why;
    EXPECT_TRUE(w.queries.session(SessionId(7)) == nullptr);
  }
}

TEST(Sessions, N7ClientsOfThePreviousAndTheNextReleaseAreAccepted) {
  World w;
  auto previous = w.sessions->nameServer(1).attachRequest();
  fillPreviousHello(previous);
  previous.setSession(7);
  previous.setFresh(true);
  auto answer = previous.send().wait(w.world.scope);
  EXPECT_EQ(answer.getErr(), Errno::OK);
  EXPECT_EQ(answer.getRelease(), kRelease);
  // Without these that client would make calls that this release does not serve.
  EXPECT_TRUE(answer.getTakesGranted() && answer.getSendsEarlyRecalls());
  EXPECT_TRUE(answer.getCommitsAccess());

  auto next = w.sessions->nameServer(2).attachRequest();
  next.setRelease(kRelease + 1);
  next.setSession(8);
  next.setFresh(true);
  EXPECT_EQ(next.send().wait(w.world.scope).getErr(), Errno::OK);
}

TEST(Sessions, ARepeatedCreateGrantsAnewAndNotTwice) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  auto old = w.a.s();
  EXPECT_EQ(w.attach(w.a, false), Errno::OK);
  w.claim(w.a, {});
  EXPECT_THROW(old.renewRequest().send().wait(w.world.scope), kj::Exception);  // G1
  auto other = w.acquire(w.b, ino).wait(w.world.scope);
  EXPECT_GT(other.getGrant().getSequence(), sequence);
  auto repeated = w.create(w.a, "f", 1);
  EXPECT_FALSE(w.done(repeated));  // X1: what the other one has written comes first
  w.release(w.b, ino, other.getGrant().getSequence());
  auto again = repeated.wait(w.world.scope);
  EXPECT_EQ(again.getOutcome().getIno(), ino);
  EXPECT_EQ(again.getAttr().getIno(), ino);
}

TEST(Sessions, AnUnlinkWaitsForItsVictimAndAnOrphanLivesAsLongAsItIsUsed) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  auto removed = w.unlink(w.b, "f");
  EXPECT_FALSE(w.done(removed));
  w.release(w.a, ino, sequence);
  EXPECT_EQ(removed.wait(w.world.scope).getOutcome().getErr(), Errno::OK);

  w.a.seen.uses.insert(ino);
  w.world.pass(1500);
  EXPECT_EQ(w.getattr(w.a, ino).wait(w.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(w.getattr(w.b, ino).wait(w.world.scope).getErr(), Errno::STALE);  // G4
  w.a.seen.uses.clear();
  auto request = w.a.s().unpinRequest();
  request.initInos(1).set(0, ino);
  request.send().wait(w.world.scope);
  w.world.pass(1500);
  EXPECT_FALSE(w.queries.getattr(InodeId(ino)).ok());
}

TEST(Sessions, FreeSpaceIsNotComputedForEachRemovedFile) {
  // That walks all chains, and a new leader looks at every orphan before it answers again.
  World w(7);
  w.attach(w.a);
  for (int i = 0; i < 100; ++i) w.create(w.a, kj::str(i)).wait(w.world.scope);
  w.world.pass(61'000);  // old enough for the trash
  w.renew(w.a);
  for (int i = 0; i < 100; ++i) w.unlink(w.a, kj::str(i)).wait(w.world.scope);
  w.cluster.spaceQueries = 0;
  w.world.pass(600);
  EXPECT_LT(w.cluster.spaceQueries, 10U);
}

TEST(Sessions, AnAttributeIsSetWhenNobodyElseHoldsTheFileAndReadAtOnce) {
  // A holder answers for itself that a file has none; so one that is set must recall it first.
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno(), sequence = made.getGrant().getSequence();
  auto set = [&](Client& c, kj::StringPtr name) {
    return w.apply(c, [&](auto d) {
      auto r = d.initSetxattr();
      r.setIno(ino);
      r.setName(name.asBytes());
      r.setValue(kj::StringPtr("1").asBytes());
    });
  };
  auto own = set(w.a, "trusted.a").wait(w.world.scope);
  EXPECT_EQ(own.getOutcome().getErr(), Errno::OK);
  EXPECT_TRUE(own.getAttr().getXattrs());
  EXPECT_TRUE(w.a.seen.recalls.empty());
  auto get = w.b.s().getxattrRequest();
  get.setIno(ino);
  get.setName(kj::StringPtr("trusted.a").asBytes());
  EXPECT_EQ(get.send().wait(w.world.scope).getValue().size(), 1u);
  auto list = w.b.s().listxattrRequest();
  list.setIno(ino);
  EXPECT_EQ(list.send().wait(w.world.scope).getNames().size(), 1u);
  EXPECT_TRUE(w.a.seen.recalls.empty());
  auto other = set(w.b, "trusted.b");
  EXPECT_FALSE(w.done(other));
  EXPECT_EQ(w.a.seen.recalls.size(), 1u);
  w.release(w.a, ino, sequence);
  EXPECT_EQ(other.wait(w.world.scope).getOutcome().getErr(), Errno::OK);
}

TEST(Sessions, AllLeasesCanBeRecalledWhileACommandUsesAnUnleasedInode) {
  World w;
  w.attach(w.a);
  w.replicator.held = true;
  auto created = w.create(w.a, "f");
  EXPECT_FALSE(w.done(created));
  EXPECT_NO_THROW(w.world.wait(w.sessions->recallAllLeases()));
}

TEST(Sessions, ACommandKeepsItsPlaceWhenItsCallerHasGone) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  auto made = w.create(w.a, "f").wait(w.world.scope);
  uint64_t ino = made.getOutcome().getIno();
  w.release(w.a, ino, made.getGrant().getSequence());
  w.replicator.held = true;
  auto set = w.apply(w.a, [&](auto d) {
    auto r = d.initSetattr();
    r.setIno(ino);
    r.getSet().setMode(true);
    r.setMode(0600);
  });
  EXPECT_FALSE(w.done(set));
  w.sessions->connectionGone(101000);
  EXPECT_THROW(set.wait(w.world.scope), kj::Exception);
  auto wanted = w.acquire(w.b, ino);
  EXPECT_FALSE(w.done(wanted));  // the command may still be applied
  w.replicator.let();
  auto answer = wanted.wait(w.world.scope);
  EXPECT_EQ(answer.getAttr().getMode(), 0600u);
}

}  // namespace
}  // namespace dfs
