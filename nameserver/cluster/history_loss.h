#pragma once
// Forecasts how much history would expire early after a command that adds copies, or that changes
// how free space is measured (H14). Drains are forecast by drain_plan. These are pure functions.

#include "nameserver/cluster/store_summary.h"

namespace dfs {

struct HistoryLoss {
  uint64_t bytes = 0;
  // An upper bound. Zero means that the cluster keeps the room that history needs.

  bool isTight = false;  // Background work may have to wait for space before it can finish.

  std::string text() const;  // Returns a clause that says what expires, or that nothing does.
};

HistoryLoss historyLossOfReplicas(const View& view, const StoreSummaries& stores, uint8_t replicas);
// Forecasts the loss from a higher replica count of the cluster, once all replicas exist.

HistoryLoss historyLossOfRemoval(const View& view, const StoreSummaries& stores, uint8_t replicas,
                                 NodeId removed);
// Forecasts the loss once the other stores have rebuilt the data of the store `removed`.

HistoryLoss historyLossOfClasses(const View& view, const View& changedStores,
                                 const StoreSummaries& stores, uint8_t replicas, bool separates);
// Forecasts the loss from changing the stores' classes to those in `changedStores`. If `separates`
// is true and there are stores of both classes, each class is measured by itself from then on. The
// moves that follow cost no history, since they are background work.

}  // namespace dfs
