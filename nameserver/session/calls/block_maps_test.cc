#include "nameserver/session/calls/block_maps.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct BlockMapsAlone : GrantLayer {
  using GrantLayer::GrantLayer;

  kj::Promise<Errno> acquire(CallOrigin caller, InodeId ino) {
    auto params = make<Rpc::AcquireParams>();
    params.setIno(ino.value);
    return maps.acquire(caller, params, make<Rpc::AcquireResults>());
  }

  SnapshotFence snapshotFence{env, queries, cluster, cluster};
  BlockMaps maps{env.clock, queries, replicator, grace,         pins,
                 leases,    caches,  barrier,    snapshotFence, grants};
};

TEST(BlockMaps, AnAcquireWaitsForADrainThatBeganDuringItsRecall) {
  Rig<BlockMapsAlone> r;
  auto a = r.connect(r.a);
  EXPECT_EQ(r.finish(r.acquire(a, kRootInode)), Errno::IS_DIR);
  r.hold(kSessionB, kFileF);
  auto acquired = r.acquire(a, kFileF);
  EXPECT_FALSE(r.done(acquired));
  {
    LeaseBarrier::Closure draining(r.barrier, kRootInode);
    r.release(kSessionB, kFileF);
    EXPECT_FALSE(r.done(acquired));
  }
  EXPECT_EQ(r.finish(kj::mv(acquired)), Errno::OK);
  EXPECT_EQ(r.leases.table().holder(kFileF), kSessionA);
}

}  // namespace
}  // namespace dfs::sessions_test
