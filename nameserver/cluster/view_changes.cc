#include "nameserver/cluster/view_changes.h"

#include "nameserver/cluster/stripe_wire.h"

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr size_t kViewChangesKept = 1024;

template <typename Map> auto differingKeys(const Map& a, const Map& b) {
  std::vector<typename Map::key_type> keys;
  for (auto x = a.begin(), y = b.begin(); x != a.end() || y != b.end();) {
    bool inA = y == b.end() || (x != a.end() && x->first <= y->first);
    bool inB = x == a.end() || (y != b.end() && y->first <= x->first);
    if (!inA || !inB || x->second != y->second) keys.push_back((inA ? x : y)->first);
    if (inA) ++x;
    if (inB) ++y;
  }
  return keys;
}

bool hasDetailsFor(NodeId store, const ChainInfo& chain) {
  if (chain.stripes.empty() && chain.latecomers.empty()) return false;
  return chain.stateOf(store) != nullptr || chain.latecomer(store) != nullptr;
}

void writeFor(Audience audience, NodeId store, const View& view, schema::View::Builder b) {
  auto roster = view.roster;
  std::erase_if(roster.machines, [audience](auto& one) {  // nobody dials a client
    return audience == Audience::CLIENT && one.second.role != Role::SERVER &&
           one.second.role != Role::REVOKED;
  });
  toWire(view, roster, b);
  if (!store) return;
  std::vector<const ChainInfo*> own;
  for (auto& [id, chain] : view.chains) {
    if (hasDetailsFor(store, chain)) own.push_back(&chain);
  }
  setStripes(b, own);
  setLatecomers(b, own);
}

}  // namespace

bool ViewChanges::advance(View& view, View next) {
  if (changes_.size() == kViewChangesKept) changes_.pop_front();
  auto& change = changes_.emplace_back(Change{
      view.version, differingKeys(view.nodes, next.nodes), {}, {}, view.roster != next.roster});
  std::ranges::set_symmetric_difference(view.sessions, next.sessions,
                                        std::back_inserter(change.sessions));
  for (auto& [id, chain] : next.chains) {
    if (std::exchange(view.chains[id], chain) != chain) change.chains.push_back(id);
  }
  next.chains = kj::mv(view.chains);
  view = kj::mv(next);
  return !change.nodes.empty() || !change.chains.empty();
}

void ViewChanges::write(const View& view, uint64_t base, Audience audience, schema::View::Builder b,
                        NodeId store) const {
  auto change = std::ranges::find(changes_, base, &Change::base);
  bool isKept = base != 0 && (change != changes_.end() || base == view.version);
  if (!isKept) return writeFor(audience, store, view, b);
  std::vector<ChainId> chains;
  View delta{view.version, view.cluster, {}, {}, {}, {}};
  kj::Vector<uint32_t> removedNodes;
  kj::Vector<uint64_t> endedSessions;
  for (; change != changes_.end(); ++change) {
    chains.insert(chains.end(), change->chains.begin(), change->chains.end());
    if (chains.size() > view.chains.size()) return writeFor(audience, store, view, b);
    for (auto id : change->nodes) {
      if (auto* node = view.node(id)) {
        delta.nodes.try_emplace(id, *node);
      } else {
        removedNodes.add(id.value);
      }
    }
    for (auto id : change->sessions) {
      if (view.live(id)) {
        delta.sessions.insert(id);
      } else {
        endedSessions.add(id.value);
      }
    }
    if (change->roster) delta.roster = view.roster;
  }
  delta.format = view.format;
  delta.reservesSsds = view.reservesSsds;
  writeFor(audience, store, delta, b);
  std::ranges::sort(chains);
  auto list = b.initChains(std::unique(chains.begin(), chains.end()) - chains.begin());
  std::vector<const ChainInfo*> own;
  for (uint32_t i = 0; i < list.size(); ++i) {
    auto& chain = view.chains.at(chains[i]);
    toWire(chain, list[i]);
    if (hasDetailsFor(store, chain)) own.push_back(&chain);
  }
  setStripes(b, own);
  setLatecomers(b, own);
  b.setBase(base);
  b.setRemovedNodes(removedNodes.asPtr());
  b.setEndedSessions(endedSessions.asPtr());
}

}  // namespace dfs
