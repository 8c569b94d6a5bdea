#include "nameserver/cluster/stripes/stripe_layout.h"

#include "common/text/size_text.h"

namespace dfs {
namespace {

using BytesByZoneAndHost = std::map<size_t, std::map<size_t, uint64_t>>;

bool isLeaving(const NodeInfo& node) {
  return node.role.duty == Duty::DRAINING || node.role.duty == Duty::SUPERSEDED;
}

size_t hostIn(const StripeLayout& layout, const Spread& spread, NodeId node) {
  return layout.isSingleHost ? node.value : spread.hostOf(node);
}

template <typename Counts>
size_t countHosts(const View& view, const Spread& spread, const StripeLayout& layout,
                  Counts counts) {
  std::set<size_t> hosts;
  for (auto& [id, node] : view.nodes) {
    if (!isLeaving(node) && counts(node)) hosts.insert(hostIn(layout, spread, id));
  }
  return hosts.size();
}

uint64_t bytesOfCode(const BytesByZoneAndHost& zones, size_t perZoneMax, ErasureCode code) {
  // If each position has some number of bytes, no host can use more than that. Found bit by bit.
  uint64_t fits = 0;
  for (uint64_t step = uint64_t(1) << 59; step != 0; step /= 2) {
    uint64_t tried = fits + step, usable = 0;
    for (auto& [zone, hosts] : zones) {
      uint64_t inZone = 0;
      for (auto& [host, bytes] : hosts) inZone += std::min(bytes, tried);
      usable += std::min(inZone, tried * perZoneMax);
    }
    if (usable >= tried * code.width()) fits = tried;
  }
  return fits * code.data;
}

int zoneFailuresWith(const std::vector<size_t>& hostsByZone, size_t perZoneMax, ErasureCode code) {
  // In the worst layout, which fills the largest zones first. -1: there is none.
  std::vector<uint8_t> pieces;
  size_t left = code.width();
  for (auto hosts = hostsByZone.begin(); hosts != hostsByZone.end() && left != 0; ++hosts)
    left -= pieces.emplace_back(std::min({*hosts, perZoneMax, left}));
  return left == 0 ? failuresSurvived(pieces, code.data) : -1;
}

bool hasZonesInService(const View& view, const Spread& spread, const StoreSummaries& stores,
                       const StripeLayout& layout, ErasureCode code) {
  std::map<size_t, std::set<size_t>> zones;
  for (const auto& [id, node] : view.nodes) {
    if (!isLeaving(node) && !stores.at(id).gone && (code.data != 1 || node.isIn(StorageClass::HDD)))
      zones[spread.zoneOf(id)].insert(hostIn(layout, spread, id));
  }
  size_t places = 0;
  for (auto& [zone, hosts] : zones) places += std::min(hosts.size(), layout.perZoneMax);
  return places >= code.width();
}

}  // namespace

StripeLayout::StripeLayout(const View& view, const Spread& spread, ErasureCode code) {
  isSingleHost = std::ranges::all_of(
      view.nodes, [&](auto& one) { return one.second.host == view.nodes.begin()->second.host; });
  hosts = countHosts(view, spread, *this, [](auto&) { return true; });
  auto isHdd = [](auto& node) { return node.isIn(StorageClass::HDD); };
  if (code.data == 1 || countHosts(view, spread, *this, isHdd) >= code.width())
    storageClass = StorageClass::HDD;
  std::map<size_t, std::set<size_t>> zones;
  for (auto& [id, node] : view.nodes) {
    if (!isLeaving(node) && node.isIn(storageClass))
      zones[spread.zoneOf(id)].insert(hostIn(*this, spread, id));
  }
  std::vector<size_t> sizes;
  sizes.reserve(zones.size());
  for (auto& [zone, its] : zones) sizes.push_back(its.size());
  std::ranges::sort(sizes, std::greater());
  tolerance = {code.parity, isSingleHost ? uint8_t{0} : code.parity, 0};
  perZoneMax = code.width();
  for (size_t limit = code.width(); limit > 0; --limit) {
    auto survived = zoneFailuresWith(sizes, limit, code);
    if (survived <= tolerance.zones) continue;
    tolerance.zones = static_cast<uint8_t>(survived);
    perZoneMax = limit;
  }
}

bool keepsZonePromise(const Spread& spread, const StripeLayout& layout, const Stripe& stripe) {
  std::vector<NodeId> targets;
  for (const auto& m : stripe.members) {
    if (stripe.isTarget(m)) targets.push_back(m.node);
  }
  return spread.toleranceOf(targets, stripe.code.data).zones >= layout.tolerance.zones;
}

std::string stripeObstacle(const View& view, const Spread& spread, const StoreSummaries& stores,
                           const std::set<ErasureCode>& inUse, ErasureCode code) {
  if (!inUse.contains(code) && inUse.size() >= kCodesInUseMax) {
    return "the cluster has cold data in " + std::to_string(kCodesInUseMax) +
           " codes, which is the limit: use one of them";
  }
  StripeLayout layout(view, spread, code);
  bool isPlain = code.data == 1;
  auto inService = countHosts(view, spread, layout, [&](auto& node) {
    return !stores.at(node.id).gone && (!isPlain || node.isIn(StorageClass::HDD));
  });
  if (inService >= code.width() && !hasZonesInService(view, spread, stores, layout, code))
    return "too few zones are in service to keep its fragments apart: start the stores that are "
           "down";
  if (inService >= code.width()) return "";
  std::string needed = isPlain ? "hdd stores" : "stores";
  needed = layout.isSingleHost ? std::to_string(code.width()) + " " + needed
                               : needed + " on " + counted(code.width(), "host", "hosts");
  return "it needs " + needed + " in service, and the cluster has " + std::to_string(inService) +
         ": add or start one, or " +
         (isPlain ? "correct a class with `dfs node class`" : "choose a narrower code");
}

StripeOutlook stripeOutlookOf(const View& view, const StoreRegistry& registry,
                              const std::set<ErasureCode>& inUse, ErasureCode code) {
  if (!code.isValid()) return {.obstacle = "there is no code " + code.text()};
  Spread spread(view);
  StripeLayout layout(view, spread, code);
  auto stores = registry.summaries(view);
  std::map<uint64_t, uint64_t> onDisk;
  for (auto& [id, node] : view.nodes) {
    if (auto store = registry.find(id)) onDisk[store->space.disk] += 1;
  }
  BytesByZoneAndHost total, free;
  for (auto& [id, node] : view.nodes) {
    auto store = registry.find(id);
    if (store == nullptr || stores.at(id).lost || isLeaving(node) ||
        !node.isIn(layout.storageClass))
      continue;
    auto& space = store->space;
    auto sharers = space.disk == 0 ? space.sharers : onDisk[space.disk];
    auto zone = spread.zoneOf(id), host = hostIn(layout, spread, id);
    total[zone][host] += space.total * space.sharers / sharers;
    free[zone][host] += space.usable() * space.sharers / sharers;
  }
  auto isKept = [&](auto& node) { return !stores.at(node.id).lost; };
  return {.bytes = bytesOfCode(total, layout.perZoneMax, code),
          .bytesFree = bytesOfCode(free, layout.perZoneMax, code),
          .tolerance = layout.tolerance,
          .canHeal = code.parity != 0 && countHosts(view, spread, layout, isKept) > code.width(),
          .obstacle = stripeObstacle(view, spread, stores, inUse, code)};
}

}  // namespace dfs
