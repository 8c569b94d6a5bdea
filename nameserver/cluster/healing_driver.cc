#include "nameserver/cluster/healing_driver.h"

namespace dfs {
namespace {

constexpr uint64_t kHealMs = 1'000;

}  // namespace

bool HealingDriver::isDue() const {
  return c_.clock.bootMs() >= lastRunMs_ + kHealMs;
}

Task<void> HealingDriver::run() {
  lastRunMs_ = c_.clock.bootMs();
  auto stores = c_.registry.summaries(c_.view);
  auto pools = c_.publisher.pools();
  auto healing = co_await healInSlices(c_.view, stores, pools, c_.budget);
  moves_.see(healing, c_.clock.bootMs());
  auto& changed = healing.changed;
  std::vector<NodeInfo> nodes;
  for (auto& [id, node] : c_.view.nodes) {
    auto role = nextRole(node, stores.at(id));
    if (role != node.role) nodes.emplace_back(node).role = role;
  }
  if (!changed.empty()) KJ_LOG(INFO, "chains get or lose a member", changed.size());
  auto err = co_await c_.putChains(kj::mv(changed));
  for (auto& node : nodes) {
    if (err == Errno::OK) err = co_await c_.putNode(node);
  }
  KJ_REQUIRE(err == Errno::OK, "chains could not be given other stores", nameOf(err));
  c_.publisher.refresh();
}

Task<void> HealingDriver::updateMoves() {
  auto stores = c_.registry.summaries(c_.view);
  auto pools = c_.publisher.pools();
  auto healing = co_await healInSlices(c_.view, stores, pools, c_.budget);
  moves_.see(healing, c_.clock.bootMs());
}

NodeRole HealingDriver::nextRole(const NodeInfo& node, const StoreSummary& store) const {
  auto role = node.role;
  auto now = c_.clock.wallTime().sec;
  if (role.maintainedUntilSec <= now) role.maintainedUntilSec = 0;
  bool work = moves_.ofStore.count(node.id) != 0;
  auto becomes = [&](Duty duty) {
    return NodeRole{duty, duty == Duty::NORMAL ? 0 : now, 0, role.maintainedUntilSec};
  };
  if (role.duty == Duty::NORMAL && store.lost) return becomes(Duty::FILLING);  // should it return
  if (role.duty == Duty::FILLING && store.alive && store.apart.empty() && !work)
    return becomes(Duty::NORMAL);
  if (role.duty == Duty::SUPERSEDED && store.alive) return becomes(Duty::FILLING);
  if (role.duty == Duty::SUPERSEDED && store.lost && !work) return becomes(Duty::FORGOTTEN);
  return role;
}

}  // namespace dfs
