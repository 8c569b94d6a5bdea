#include "fuse-client/remote/view_pools.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct PooledView {
  ChainId add(PoolId pool, uint8_t replicas, MemberState state = MemberState::SERVING) {
    ChainId id(view.chains.size() + 1);
    view.chains[id] = {id, 1, replicas, {{NodeId(id.value), state, 1}}, pool};
    ++view.version;
    return id;
  }
  View view;
  ViewPools pools{view};
};

TEST(ViewPools, SmallFilesAreSeparatedOnlyWhereAutoUsesBothClasses) {
  PooledView v;
  v.add({StorageClass::SSD, 0}, 2);
  EXPECT_FALSE(v.pools.separatesSmallFiles({}));
  v.add({StorageClass::HDD, 0}, 2);
  EXPECT_TRUE(v.pools.separatesSmallFiles({}));
  EXPECT_FALSE(v.pools.separatesSmallFiles({StorageClass::SSD, 0}));
  EXPECT_FALSE(v.pools.separatesSmallFiles({StorageClass::ANY, 1}));
  v.add({StorageClass::ANY, 0}, 2);
  EXPECT_FALSE(v.pools.separatesSmallFiles({}));
}

TEST(ViewPools, AChainIsAvoidedOnlyForAnotherOfItsPolicy) {
  PooledView v;
  StoragePolicy single{StorageClass::ANY, 1};
  auto down = v.add({StorageClass::ANY, 1}, 1, MemberState::LAST_SERVING);
  v.add({StorageClass::ANY, 0}, 3);
  EXPECT_TRUE(v.pools.isDown(down));
  EXPECT_FALSE(v.pools.isAvoidable(down, single));
  auto up = v.add({StorageClass::ANY, 1}, 1);
  EXPECT_TRUE(v.pools.isAvoidable(down, single));
  EXPECT_FALSE(v.pools.isAvoidable(up, single));
  EXPECT_EQ(v.pools.replicasOf(single), 1);
  EXPECT_EQ(v.pools.replicasOf({}), 3);
}

TEST(ViewPools, AChainThatIsNewerThanTheViewCountsAsGood) {
  PooledView v;
  auto known = v.add({StorageClass::HDD, 0}, 2);
  StoragePolicy ssd{StorageClass::SSD, 0};
  EXPECT_TRUE(v.pools.isMisplaced(BlockId(known, 1), ssd));
  EXPECT_FALSE(v.pools.sharesStores(known, ssd));
  EXPECT_FALSE(v.pools.isMisplaced(BlockId(ChainId(9), 1), ssd));
  EXPECT_FALSE(v.pools.isDown(ChainId(9)));
}

}  // namespace
}  // namespace dfs
