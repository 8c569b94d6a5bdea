#include "nameserver/cluster/view_changes.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kViewChangesKept = 128;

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

void writeFor(Audience audience, View view, schema::View::Builder b) {
  std::erase_if(view.roster.machines, [audience](auto& one) {  // nobody dials a client
    return audience == Audience::CLIENT && one.second.role != Role::SERVER &&
           one.second.role != Role::REVOKED;
  });
  toWire(view, b);
}

}  // namespace

bool ViewChanges::record(const View& before, const View& after) {
  if (changes_.size() == kViewChangesKept) changes_.pop_front();
  auto& change = changes_.emplace_back(Change{before.version,
                                              differingKeys(before.nodes, after.nodes),
                                              differingKeys(before.chains, after.chains),
                                              {},
                                              before.roster != after.roster});
  std::ranges::set_symmetric_difference(before.sessions, after.sessions,
                                        std::back_inserter(change.sessions));
  return !change.nodes.empty() || !change.chains.empty();
}

void ViewChanges::write(const View& view, uint64_t base, Audience audience,
                        schema::View::Builder b) const {
  auto change = std::ranges::find(changes_, base, &Change::base);
  if (base == 0 || change == changes_.end()) return writeFor(audience, view, b);
  View delta{view.version, view.cluster, {}, {}, {}, {}};
  kj::Vector<uint32_t> removedNodes;
  kj::Vector<uint64_t> endedSessions;
  for (; change != changes_.end(); ++change) {
    for (auto id : change->chains) delta.chains.try_emplace(id, view.chains.at(id));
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
  writeFor(audience, kj::mv(delta), b);
  b.setBase(base);
  b.setRemovedNodes(removedNodes.asPtr());
  b.setEndedSessions(endedSessions.asPtr());
}

}  // namespace dfs
