// Method: two SSDs and two large hard disks, with two replicas.

#include "nameserver/cluster/history_loss.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(HistoryLoss, ClassesCostHistoryOnlyIfOneOfThemIsNearlyFull) {
  constexpr uint64_t kSsdBytes = uint64_t{80} << 30;
  View view;
  StoreSummaries stores;
  for (uint64_t i = 1; i <= 4; ++i) {
    auto& node = view.nodes[NodeId(i)];
    node.id = NodeId(i);
    node.host = i % 2 == 0 ? "a" : "b";
    node.storageClass = i <= 2 ? StorageClass::SSD : StorageClass::HDD;
    auto total = i <= 2 ? kSsdBytes : 10 * kSsdBytes;
    stores[node.id].space = {total, total / 2};
  }
  EXPECT_EQ(historyLossOfClasses(view, view, stores, 2, true).bytes, 0U);
  stores[NodeId(1)].space.free = kSsdBytes / 16;
  EXPECT_EQ(historyLossOfClasses(view, view, stores, 2, false).bytes, 0U);
  EXPECT_EQ(historyLossOfClasses(view, view, stores, 2, true).bytes, kSsdBytes / 16);
}

}  // namespace
}  // namespace dfs
