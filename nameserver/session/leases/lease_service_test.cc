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

TEST(LeaseService, TheEndOfALeaseFromAnEarlierTermMovesTheDataVersion) {
  Rig<LeaseLayer> r({{kSessionA, kSessionB}, std::vector<Holder>{{kFileF, kSessionA}}});
  auto before = r.leases.versions().countOf(kFileF);
  r.leases.finishReclaim(kSessionA, {});
  EXPECT_NE(r.leases.versions().countOf(kFileF), before);
}

TEST(LeaseService, AnOlderDataVersionNeverLooksNewer) {
  Rig<LeaseLayer> r({{kSessionA}, std::vector<Holder>{}});
  r.commit([](auto what) { what.setRaiseFormat(kNameStoreFormat); });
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
