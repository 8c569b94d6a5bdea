#include "nameserver/session/calls/metadata_reads.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct ReadsAlone : GrantLayer {
  using GrantLayer::GrantLayer;
  WriterReports reports{env.clock, stamper, table, leases};
  MetadataReads reads{queries, replicator, grace, pins, leases.table(), caches, grants, reports};
};

TEST(MetadataReads, ALookupResolvesTheNameAgainAfterARecall) {
  Rig<ReadsAlone> r;
  r.hold(kSessionB, kFileF);
  auto params = r.make<Rpc::LookupParams>();
  params.setParent(kRootInode.value);
  params.setName(meta::bytesOf("f"));
  kj::Promise<Errno> lookup = r.reads.lookup(r.connect(r.a), params, r.make<Rpc::LookupResults>());
  EXPECT_FALSE(r.done(lookup));
  r.commit(StoredState::unlinkF);
  r.release(kSessionB, kFileF);
  EXPECT_EQ(r.finish(kj::mv(lookup)), Errno::NO_ENT);
}

TEST(MetadataReads, S11SkipsTheConfirmationOnlyOnRequestAndWithoutAnOffer) {
  Rig<ReadsAlone> r;
  auto caller = r.connect(r.a);
  auto confirmations = [&](bool unconfirmed, bool own) {
    auto params = r.make<Rpc::LookupParams>();
    params.setParent(kRootInode.value);
    params.setName(meta::bytesOf("f"));
    params.setUnconfirmed(unconfirmed);
    params.setOwn(own);
    auto before = r.replicator.confirmations;
    EXPECT_EQ(r.finish(r.reads.lookup(caller, params, r.make<Rpc::LookupResults>())), Errno::OK);
    return r.replicator.confirmations - before;
  };
  EXPECT_EQ(confirmations(true, false), 0U);
  EXPECT_EQ(confirmations(false, false), 1U);
  EXPECT_EQ(confirmations(true, true), 1U);
}

TEST(MetadataReads, AWriterThatKnowsNoReportsIsRecalled) {
  Rig<ReadsAlone> r;
  r.commit([](auto what) {
    what.initPublish().setIno(kFileF.value);
    what.getPublish().setSize(1);
  });
  r.connect(r.b);
  r.hold(kSessionB, kFileF);
  auto params = r.make<Rpc::GetattrParams>();
  params.setIno(kFileF.value);
  params.setTakesReport(true);
  kj::Promise<Errno> stat = r.reads.getattr(r.connect(r.a), params, r.make<Rpc::GetattrResults>());
  EXPECT_FALSE(r.done(stat));
  EXPECT_EQ(r.b.seen.recalls.size(), 1U);
  r.release(kSessionB, kFileF);
  EXPECT_EQ(r.finish(kj::mv(stat)), Errno::OK);
}

TEST(MetadataReads, AnOutdatedOrImplausibleReportIsIgnored) {
  Rig<ReadsAlone> r;
  r.hold(kSessionB, kFileF);
  auto sequence = r.leases.table().sequence(kFileF);
  auto attr = *r.queries.getattr(kFileF);
  auto now = r.stamper.now();
  EXPECT_TRUE(r.reports.apply({kSessionB, sequence, 0, 0, now}, attr));
  EXPECT_FALSE(r.reports.apply({kSessionB, sequence, 1, 0, now}, attr));
  EXPECT_FALSE(r.reports.apply({kSessionB, sequence, 0, 0, Time{now.sec + 86'400, 0}}, attr));
  r.release(kSessionB, kFileF);
  EXPECT_FALSE(r.reports.apply({kSessionB, sequence, 0, 0, now}, attr));
}

TEST(MetadataReads, AListingOmitsTheAttributesOfLeasedFilesInsteadOfRecallingThem) {
  Rig<ReadsAlone> r;
  r.commit([](auto what) { StoredState::fillCreate(what, "g"); });
  r.hold(kSessionB, kFileF);
  auto params = r.make<Rpc::ReaddirParams>();
  params.setIno(kRootInode.value);
  params.setAttrs(true);
  auto results = r.make<Rpc::ReaddirResults>();
  ASSERT_EQ(r.finish(r.reads.readdir(r.connect(r.a), params, results)), Errno::OK);
  auto entries = results.getEntries();
  ASSERT_EQ(entries.size(), 2U);
  for (auto entry : entries) EXPECT_EQ(entry.hasAttr(), entry.getIno() != kFileF.value);
}

}  // namespace
}  // namespace dfs::sessions_test
