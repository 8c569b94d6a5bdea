#include "nameserver/session/leases/lease_service.h"

#include "common/cluster/versions.h"
#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

TEST(LeaseService, EvictsAHolderThatRenewsButIgnoresARecall) {
  Rig<LeaseLayer> r;
  auto caller = r.connect(r.a);
  r.hold(kSessionA, kFileF);
  r.leases.versions().granted(kFileF, kSessionA);
  kj::Promise<void> recalled = r.leases.recall(kFileF);
  for (bool overdue : {false, true}) {
    r.world.pass(kSessionPeriodMs * 2 / 3);
    r.table.current(caller).heardMs = r.env.clock.bootMs();
    r.leases.tick();
    EXPECT_EQ(r.isEvicted(kSessionA), overdue);
  }
  EXPECT_EQ(r.a.seen.recalls.size(), 1U);
  EXPECT_FALSE(r.done(recalled));
  r.fence();
  EXPECT_TRUE(r.done(recalled));
  EXPECT_EQ(r.leases.writers().lastExcept(kFileF, kSessionB), kSessionA);
}

TEST(LeaseService, ALoggedLeaseIsHeldUntilItsSessionsReclaimOmitsIt) {
  Rig<LeaseLayer> r({{kSessionA, kSessionB}, std::vector<Holder>{{kFileF, kSessionA}}});
  r.connect(r.b);
  auto claim = r.make<Rpc::Claim>();
  claim.setIno(kFileF.value);
  claim.setSequence(7);
  std::optional<Confinement> unrestricted;
  EXPECT_FALSE(r.leases.reclaim(kSessionB, claim, unrestricted));
  kj::Promise<void> recalled = r.leases.recall(kFileF);
  EXPECT_FALSE(r.done(recalled));
  EXPECT_EQ(r.b.seen.recalls.size(), 1U);
  r.leases.finishReclaim(kSessionA, {});
  EXPECT_TRUE(r.done(recalled));
}

struct SuspensionLayer : LeaseLayer {
  explicit SuspensionLayer(const EarlierTerm& earlier) : LeaseLayer(earlier) {
    tasks->add(holders.run());
  }

  void sendRelease(CallOrigin caller, uint64_t sequence, bool isSuspended) {
    auto params = make<Rpc::ReleaseParams>();
    auto one = params.initLeases(1)[0];
    one.setIno(kFileF.value);
    one.setSequence(sequence);
    one.setSuspended(isSuspended);
    EXPECT_EQ(leases.release(caller, params, make<Rpc::ReleaseResults>()), Errno::OK);
  }
  bool keepsOthersOut() { return leases.table().heldByOther(kFileF, kSessionB); }
  bool isLogged() {
    leases.tick();
    world.pass(100);
    return !queries.suspensions().empty();
  }
};

TEST(LeaseService, ASuspendedFileIsReservedThoughNobodyWaitsAndLoggedOnceTheFormatAllows) {
  Rig<SuspensionLayer> r({.sessions = {}, .holders = {}, .format = kServedFormatMin});
  auto caller = r.connect(r.a);
  r.hold(kSessionA, kFileF);
  r.sendRelease(caller, r.leases.table().sequence(kFileF), true);
  EXPECT_TRUE(r.keepsOthersOut());
  EXPECT_FALSE(r.isLogged());
  r.raiseFormat(kNameStoreFormat);
  EXPECT_TRUE(r.isLogged());
  r.hold(kSessionA, kFileF);
  EXPECT_TRUE(r.isLogged());  // the reply with the grant may be lost
  r.sendRelease(caller, r.leases.table().sequence(kFileF), false);
  EXPECT_FALSE(r.keepsOthersOut());
  EXPECT_FALSE(r.isLogged());
}

TEST(LeaseService, ASuspendedReleaseThatFollowsTheReclaimReservesTheFile) {
  Rig<SuspensionLayer> r({{kSessionA}, std::nullopt});
  auto caller = r.connect(r.a);
  r.leases.finishReclaim(kSessionA, {});
  r.sendRelease(caller, 7, true);
  EXPECT_TRUE(r.keepsOthersOut());
}

TEST(LeaseService, AnInheritedReservationEndsUnlessItsSessionAsksForTheFile) {
  enum class Then : uint8_t { ASKS, RELEASES, IGNORES };
  for (auto then : {Then::ASKS, Then::RELEASES, Then::IGNORES}) {
    Rig<SuspensionLayer> r({{kSessionA}, std::vector<Holder>{{kFileF, kSessionA}}, kSessionA});
    auto caller = r.connect(r.a);
    r.leases.finishReclaim(kSessionA, {});
    if (then == Then::ASKS) r.leases.noteAcquiring(kFileF, kSessionA);
    if (then == Then::RELEASES) r.sendRelease(caller, 7, false);
    EXPECT_EQ(r.keepsOthersOut(), then != Then::RELEASES);
    r.world.pass(4 * kSessionPeriodMs);
    r.table.current(caller).heardMs = r.env.clock.bootMs();
    EXPECT_EQ(r.isLogged(), then == Then::ASKS);
    EXPECT_EQ(r.keepsOthersOut(), then == Then::ASKS);
  }
}

TEST(LeaseService, ASilentSessionIsEvictedOnlyWhenItsReservedFileIsNeeded) {
  Rig<SuspensionLayer> r({{kSessionA, kSessionB}, std::vector<Holder>{}, kSessionA});
  r.world.pass(2 * kSessionPeriodMs);
  EXPECT_TRUE(r.isLogged());
  EXPECT_FALSE(r.isEvicted(kSessionA));
  auto used = r.leases.table().use(kFileF, kSessionB).ignoreResult();
  r.leases.tick();
  EXPECT_TRUE(r.isEvicted(kSessionA));
  r.fence();
  r.world.pass(100);
  EXPECT_TRUE(r.done(used));
  EXPECT_FALSE(r.isLogged());
}

TEST(LeaseService, TheSuspensionOfASessionThatHasEndedIsForgotten) {
  Rig<SuspensionLayer> r({.sessions = {kSessionB}, .holders = {}, .suspendedBy = kSessionA});
  EXPECT_FALSE(r.keepsOthersOut());
  EXPECT_FALSE(r.isLogged());
}

TEST(LeaseService, TheEndOfALeaseFromAnEarlierTermMovesTheDataVersion) {
  Rig<LeaseLayer> r({{kSessionA, kSessionB}, std::vector<Holder>{{kFileF, kSessionA}}});
  auto before = r.leases.versions().countOf(kFileF);
  r.leases.finishReclaim(kSessionA, {});
  EXPECT_NE(r.leases.versions().countOf(kFileF), before);
}

TEST(LeaseService, AnOlderDataVersionNeverLooksNewer) {
  Rig<LeaseLayer> r({{kSessionA}, std::vector<Holder>{}});
  std::vector<schema::DataVersion::Builder> told;
  auto describe = [&]() {
    auto now = r.make<schema::DataVersion>();
    r.leases.describeVersion(kFileF, now);
    for (auto older : told)
      EXPECT_TRUE(older.getTerm() != now.getTerm() || older.getCount() < now.getCount());
    told.push_back(now);
  };
  describe();
  for (uint64_t size : {5, 3}) {
    r.commit([size](schema::Command::Do::Builder what) {  // without a lease
      auto setattr = what.initSetattr();
      setattr.setIno(kFileF.value);
      setattr.getSet().setSize(true);
      setattr.setSize(size);
    });
    describe();
  }
  r.hold(kSessionA, kFileF);
  r.leases.noteGranted(kFileF, kSessionA);
  describe();
}

}  // namespace
}  // namespace dfs::sessions_test
