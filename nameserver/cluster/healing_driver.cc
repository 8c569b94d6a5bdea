#include "nameserver/cluster/healing_driver.h"

#include "nameserver/cluster/class_assignment.h"

namespace dfs {
namespace {

constexpr uint64_t kHealMs = 1'000;

void addStripeWork(Healing& healing, const Healing& ofStripes) {
  for (auto& [node, work] : ofStripes.ofStore) healing.ofStore[node].add(work);
  healing.evening.add(ofStripes.evening);
  healing.rebuilding = ofStripes.rebuilding;
  healing.takesHistory = healing.takesHistory || ofStripes.takesHistory;
}

}  // namespace

bool HealingDriver::isDue() const {
  return c_.clock.bootMs() >= lastRunMs_ + kHealMs;
}

Task<void> HealingDriver::run() {
  lastRunMs_ = c_.clock.bootMs();
  auto stores = c_.registry.summaries(c_.view);
  auto pools = c_.publisher.pools();
  if (pools.settings().usesClasses && pools.domains(StorageClass::SSD).stores != 0 &&
      pools.domains(StorageClass::HDD).stores != 0)
    co_await giveClasses(stores, pools);
  auto ofStripes = co_await stripes_.run(stores);
  auto healing = co_await healInSlices(c_.view, stores, pools, c_.budget);
  addStripeWork(healing, ofStripes);
  moves_.see(healing, c_.clock.bootMs());
  auto& changed = healing.changed;
  std::vector<NodeInfo> nodes;
  for (auto& [id, node] : c_.view.nodes) {
    auto role = nextRole(node, stores.at(id));
    auto store = c_.registry.find(id);
    auto storageClass = node.storageClass;
    if (store != nullptr) storageClass = c_.classToRecord(storageClass, store->reportedClass);
    if (role == node.role && storageClass == node.storageClass) continue;
    nodes.emplace_back(node).role = role;
    nodes.back().storageClass = storageClass;
  }
  if (!changed.empty()) KJ_LOG(INFO, "chains get or lose a member", changed.size());
  auto err = co_await c_.putChains(kj::mv(changed));
  for (auto& node : nodes) {
    if (err == Errno::OK) err = co_await c_.putNode(node);
  }
  KJ_REQUIRE(err == Errno::OK, "chains could not be given other stores", nameOf(err));
  c_.publisher.refresh();
}

Task<void> HealingDriver::giveClasses(const StoreSummaries& stores, const Pools& pools) {
  if (std::ranges::any_of(stores, [](auto& s) { return s.second.alive && !s.second.counted; }))
    co_return;
  co_await c_.budget.spend(c_.view.chains.size());
  auto assignment = assignClasses(c_.view, c_.view.chains, stores, pools);
  co_await c_.budget.spend(assignment.chains.size());
  std::vector<ChainInfo> chains;
  for (auto [id, storageClass] : assignment.chains) {
    auto& next = chains.emplace_back(c_.view.chains.at(id));
    next.pool.storageClass = storageClass;
    next.epoch += 1;
    co_await c_.budget.spend(kRecordsPerMove);
  }
  if (!chains.empty()) KJ_LOG(INFO, "chains get a class", chains.size(), assignment.bytesToMove);
  auto err = co_await c_.putChains(kj::mv(chains));
  KJ_REQUIRE(err == Errno::OK, "chains could not be given a class", nameOf(err));
}

Task<void> HealingDriver::updateMoves() {
  auto stores = c_.registry.summaries(c_.view);
  auto pools = c_.publisher.pools();
  auto ofStripes = co_await stripes_.plan(stores);
  auto healing = co_await healInSlices(c_.view, stores, pools, c_.budget);
  addStripeWork(healing, ofStripes.healing);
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
