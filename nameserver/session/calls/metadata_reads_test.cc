#include "nameserver/session/calls/metadata_reads.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct ReadsAlone : GrantLayer {
  using GrantLayer::GrantLayer;
  MetadataReads reads{queries, replicator, grace, pins, leases.table(), caches, grants};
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
