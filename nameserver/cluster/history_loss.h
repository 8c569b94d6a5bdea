#pragma once
// Forecasts how much history would expire early after a command that adds copies, or that changes
// how free space is measured (H14). Drains are forecast by drain_plan. These are pure functions.

#include "nameserver/cluster/store_summary.h"

namespace dfs {

struct HistoryLoss {
  uint64_t bytes = 0;    // an upper bound; 0: the cluster keeps the room that history needs
  bool isTight = false;  // background work may have to wait for space before it has finished

  std::string text() const;  // a clause that says what expires, or that nothing does
};

HistoryLoss historyLossOfReplicas(const View& view, const StoreSummaries& stores, uint8_t replicas);
// For a higher count of the cluster, once all copies exist.

HistoryLoss historyLossOfRemoval(const View& view, const StoreSummaries& stores, uint8_t replicas,
                                 NodeId removed);
// Once the other stores have rebuilt what it holds.

HistoryLoss historyLossOfClasses(const View& view, const View& changedStores,
                                 const StoreSummaries& stores, uint8_t replicas, bool separates);
// For other classes of the stores. separates: from then on each class is measured alone, if there
// are stores of both. The moves that follow cost nothing, since they are background work.

}  // namespace dfs
