#pragma once
// The leader's copy of the cluster view: it serves deltas (C12), and wakes those who wait for a
// newer view, for a fence (C3) or for the first chains.
//
// Thread: the loop's. Owner: the cluster.
// Invariant: view() is always the same object, and holds committed state. References to its chains
// stay valid across refresh(), which any other task may call, and healing relies on that.
// References to its nodes become invalid at refresh().

#include "nameserver/cluster/cluster_state.h"
#include "nameserver/cluster/step_trigger.h"
#include "nameserver/cluster/store_registry.h"
#include "nameserver/cluster/waiters.h"

namespace dfs {

class ViewPublisher {
 public:
  ViewPublisher(ClusterState& state, const StoreRegistry& registry)
      : state_(state), registry_(registry), view_(state.view()) {}
  KJ_DISALLOW_COPY(ViewPublisher);

  const View& view() const { return view_; }
  const Pools& pools();  // Returns the pools of view(), valid until the next refresh().
  void refresh();
  // Updates the view from the replicated state, and schedules a step if stores, chains or pools
  // have changed.

  // These four implement the corresponding methods of Cluster. Each calls refresh() first.
  void write(uint64_t base, Audience audience, schema::View::Builder b, NodeId store = {});
  kj::Promise<void> viewAfter(uint64_t version);
  kj::Promise<void> settled(uint64_t version);
  std::string unsettledBecause(uint64_t version);

  void checkFences();  // Call this after anything that may have settled a version.
  bool ready() const { return !view_.chains.empty(); }
  // Stays true once it is, because no chain is ever removed.

  kj::Promise<void> whenReady() { return ready() ? kj::READY_NOW : readyWaiters_.wait(0); }

  StepTrigger trigger;

 private:
  ClusterState& state_;
  const StoreRegistry& registry_;
  View view_;
  PoolSettings settings_ = state_.poolSettings();
  std::optional<Pools> pools_;
  ViewChanges changes_;
  Waiters viewWaiters_, fenceWaiters_, readyWaiters_;
};

}  // namespace dfs
