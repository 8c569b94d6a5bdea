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

struct TreesAlone : ReadsAlone {
  // /a/b/c and /e, with a file `f` in the first three. Session A may cache.
  explicit TreesAlone(const EarlierTerm& earlier) : ReadsAlone(earlier) {
    for (auto* name : {"a", "b", "c"}) {
      chain.push_back(
          create(chain.empty() ? kRootInode : chain.back(), name, schema::Kind::DIRECTORY));
      create(chain.back(), "f", schema::Kind::FILE);
    }
    empty = create(kRootInode, "e", schema::Kind::DIRECTORY);
    caller = connect(a);
    caches.watches().attached(kSessionA, 1);
  }
  InodeId create(InodeId parent, kj::StringPtr name, schema::Kind kind) {
    commit([&](auto what) {
      fillCreate(what, name);
      what.getCreate().setParent(parent.value);
      what.getCreate().setKind(kind);
    });
    return queries.lookup(parent, name.asBytes())->ino;
  }
  Rpc::ListTreesResults::Reader list(uint32_t entriesMax, uint32_t levels, bool own = false) {
    auto params = make<Rpc::ListTreesParams>();
    auto trees = params.initTrees(2);
    trees[0].setIno(chain[0].value);
    trees[0].setLevels(levels);
    trees[1].setIno(empty.value);
    params.setEntriesMax(entriesMax);
    params.setOwn(own);
    auto results = make<Rpc::ListTreesResults>();
    EXPECT_EQ(finish(reads.listTrees(caller, params, results)), Errno::OK);
    return results;
  }
  static std::vector<InodeId> listed(Rpc::ListTreesResults::Reader results) {
    std::vector<InodeId> inos;
    for (auto listing : results.getListings()) {
      if (listing.getKeep().getName()) inos.emplace_back(listing.getIno());
    }
    return inos;
  }

  std::vector<InodeId> chain;
  InodeId empty;
  CallOrigin caller;
};

TEST(MetadataReads, M13TreesAreListedDepthFirstAsFarAsTheyFit) {
  Rig<TreesAlone> r;
  auto results = r.list(7, 9);
  EXPECT_EQ(r.listed(results), (std::vector{r.chain[0], r.chain[1]}));
  EXPECT_EQ(results.getNext(), r.chain[2].value);
  EXPECT_EQ(results.getNextEntries(), 1U);
  EXPECT_EQ(r.listed(r.list(100, 9)), (std::vector{r.chain[0], r.empty})) << "it knows the others";
}

TEST(MetadataReads, M13TreesEndAtTheLevelThatIsAskedFor) {
  Rig<TreesAlone> r;
  EXPECT_EQ(r.listed(r.list(100, 1)), (std::vector{r.chain[0], r.chain[1], r.empty}));
}

TEST(MetadataReads, M13ADirectoryThatAnotherHoldsIsNeitherRecalledNorWatched) {
  Rig<TreesAlone> r;
  r.connect(r.b);
  r.hold(kSessionB, r.chain[1]);
  EXPECT_EQ(r.listed(r.list(100, 9)), (std::vector{r.chain[0], r.empty}));
  r.world.pass(10);
  EXPECT_TRUE(r.b.seen.recalls.empty());
  EXPECT_FALSE(r.caches.watches().watchedBy(kSessionA, r.chain[1]));
}

TEST(MetadataReads, D6LeasesComeWithTheWholeTreeBelowALeasedDirectory) {
  Rig<TreesAlone> r;
  r.hold(kSessionA, r.chain[0]);
  size_t grants = 0;
  for (auto listing : r.list(100, 9, true).getListings()) {
    for (auto entry : listing.getEntries()) grants += entry.getGrant() != 0;
  }
  EXPECT_EQ(grants, 5U);
  EXPECT_FALSE(r.leases.table().holder(r.empty));
}

}  // namespace
}  // namespace dfs::sessions_test
