#include "nameserver/cluster/drain_plan.h"

#include "common/text/size_text.h"
#include "nameserver/cluster/progress.h"
#include "nameserver/cluster/space_budget.h"
#include "nameserver/cluster/stripes/stripe_layout.h"
#include "nameserver/cluster/stripes/stripe_planner.h"

namespace dfs {
namespace {

constexpr size_t kReceiversNamedMax = 4;

struct SimulatedDrain {
  Work work;
  std::map<NodeId, uint64_t> received;
  uint64_t historyBytes = 0;
};

SimulatedDrain simulateDrain(const View& view, StoreSummaries stores, const Pools& pools,
                             const NodeInfo& drained) {
  View stripes{.version = view.version, .nodes = view.nodes};
  stripes.nodes[drained.id] = drained;
  auto chains = stripes;
  for (const auto& [id, chain] : view.chains) {
    if (isInStripes(chain, drained.id)) stripes.chains[id] = chain;
    if (chain.stateOf(drained.id) != nullptr) chains.chains[id] = chain;
  }
  SimulatedDrain drain;
  if (!stripes.chains.empty()) {
    SoundStripes sound;
    auto plan = planStripes(stripes, stores, {.horizon = Horizon::ALL_MOVES}, sound);
    drain.work = plan.healing.ofStore[drained.id];
    for (auto [id, bytes] : plan.bytesComing) {
      stores.at(id).fragmentBytesComing = bytes;
      if (bytes > 0) drain.received[id] += bytes;
    }
  }
  auto healing = heal(chains, stores, pools, Horizon::ALL_MOVES);
  drain.work.add(healing.ofStore[drained.id]);
  for (auto& chain : healing.changed) {
    auto bytes = bytesOf(chain, stores);
    for (auto& m : chain.members) {
      if (bytes != 0 && view.chains.at(chain.id).stateOf(m.node) == nullptr)
        drain.received[m.node] += bytes;
    }
  }
  auto coming = [&drain](NodeId id) {
    return drain.received.contains(id) ? drain.received.at(id) : 0;
  };
  drain.historyBytes =
      SpaceBudget(chains.chains.empty() ? stripes : chains, stores, coming).historyAtRisk();
  return drain;
}

StoreSummaries withOverhead(StoreSummaries stores) {
  // Logs and indexes grow with the data, and the reports of chains do not count them.
  constexpr uint64_t kLogBytes = 32U << 20, kIndexShare = 256;
  for (auto& [id, store] : stores) {
    auto bytes = kLogBytes + store.space.total / kIndexShare;
    store.space.free -= std::min(store.space.free, bytes);
    store.room -= std::min(store.room, bytes);
  }
  return stores;
}

std::string receiversText(const View& view, const std::map<NodeId, uint64_t>& received) {
  std::vector<std::pair<NodeId, uint64_t>> largest(received.begin(), received.end());
  std::ranges::stable_sort(largest, std::greater(), [](auto& one) { return one.second; });
  std::string text;
  for (size_t i = 0; i < std::min(largest.size(), kReceiversNamedMax); ++i) {
    text += (i == 0 ? ". It goes to " : ", ") + view.nodes.at(largest[i].first).name + " (" +
            sizeText(static_cast<double>(largest[i].second)) + ")";
  }
  if (largest.size() > kReceiversNamedMax)
    text += " and " + std::to_string(largest.size() - kReceiversNamedMax) + " more";
  return text;
}

std::string historyCostText(const SimulatedDrain& drain) {
  if (drain.work.stuck != 0) return "all history on the other stores may expire early";
  if (drain.historyBytes == 0) return "no history expires for it";
  return "up to " + sizeText(static_cast<double>(drain.historyBytes)) +
         " of the largest consumers' oldest history on those stores expires early";
}

}  // namespace

DrainForecast forecastDrain(const View& view, const StoreSummaries& stores, const Pools& pools,
                            const NodeInfo& drained) {
  auto drain = simulateDrain(view, stores, pools, drained);
  const auto& work = drain.work;
  auto text = sizeText(static_cast<double>(work.bytes)) + " in " + std::to_string(work.chains) +
              " " + unitsOf(work) + " move from " + drained.name +
              " to other stores; it serves them until they have arrived" +
              receiversText(view, drain.received);
  auto forced = drained;
  forced.role.isForced = true;
  auto costOfForce = [&]() {
    return historyCostText(simulateDrain(view, withOverhead(stores), pools, forced));
  };
  if (work.stuck == 0) {
    if (drained.role.isForced) return {work.bytes, text + ". It fits, and " + costOfForce()};
    bool isSure = simulateDrain(view, withOverhead(stores), pools, drained).work.stuck == 0;
    return {work.bytes, text + (isSure ? ". It fits" : ". It barely fits and may stop early") +
                            ", and no history expires for it"};
  }
  text += ". " + std::to_string(work.stuck) + " " + unitsOf(work) +
          " cannot move yet: " + wordsOf(work.why).reason;
  if (drained.role.isForced) return {work.bytes, text + ". To make room, " + costOfForce()};
  if (!lacksOnlySpareRoom(work.why)) return {work.bytes, text};
  bool fits = simulateDrain(view, stores, pools, forced).work.stuck == 0;
  return {work.bytes, text + "; " + wordsOf(work.why).advice + ". With --force it " +
                          (fits ? "fits" : "may not fit either") + ", and " + costOfForce()};
}

std::string toleranceLostWithout(const View& view, const Pools& pools, NodeId store) {
  View before{.nodes = view.nodes}, after{.nodes = view.nodes};
  before.nodes.at(store).role.duty = Duty::NORMAL;
  after.nodes.at(store).role.duty = Duty::DRAINING;
  Spread spread(before);
  if (!spread.hasZones()) return "";
  auto zonesOf = [&](const View& stores) {
    return std::min<size_t>(Pools(stores, pools.settings()).domains(StorageClass::ANY).zones,
                            pools.replicas());
  };
  std::string weaker = zonesOf(after) < zonesOf(before) ? "replicas" : "";
  std::set<ErasureCode> codes;
  for (const auto& [id, chain] : view.chains) {
    for (const auto& stripe : chain.stripes) codes.insert(stripe.code);
  }
  for (auto code : codes) {
    if (StripeLayout(after, spread, code).tolerance.zones <
        StripeLayout(before, spread, code).tolerance.zones)
      weaker += (weaker.empty() ? "the code " : " and the code ") + code.text();
  }
  return weaker.empty() ? "" : ". Without it, " + weaker + " will survive the loss of fewer zones";
}

}  // namespace dfs
