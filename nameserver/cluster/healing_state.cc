#include "nameserver/cluster/healing_state.h"

#include <algorithm>

namespace dfs {

HealingState::HealingState(const View& view, const StoreSummaries& summaries)
    : view_(view),
      spread_(view),
      budget_(view, summaries, [this](NodeId id) { return store(id).comingBytes; }) {
  for (const auto& [id, summary] : summaries) {
    const auto& node = view.nodes.at(id);
    auto storageClass = node.isIn(StorageClass::SSD) ? StorageClass::SSD : StorageClass::HDD;
    ChainStore added{id, summary, node.role.duty, storageClass, spread_.zoneOf(id)};
    auto* s = byNumber_[id.value] = &stores_.emplace(id, added).first->second;
    everything().all.push_back(s);
    groupOf(storageClass).all.push_back(s);
    isCounted_ = isCounted_ && (summary.counted || !summary.alive);
  }
}

StoreGroup& HealingState::groupOf(const ChainInfo& chain) {
  auto& group = groupOf(chain.pool.storageClass);
  return group.all.empty() ? everything() : group;
}

bool HealingState::hasWrongClass(const ChainInfo& chain) {
  auto& group = groupOf(chain);
  return !group.isEverything() &&
         std::ranges::any_of(chain.members, [&](auto& m) { return !group.has(store(m.node)); });
}

uint64_t HealingState::bytesOf(const ChainInfo& chain) {
  uint64_t most = 0;
  for (auto& m : chain.members) {
    if (isServing(m) || m.state == MemberState::LAST_SERVING)
      most = std::max(most, store(m.node).summary.heldOf(chain.id));
  }
  return most;
}

uint64_t HealingState::missingAt(const ChainInfo& chain, NodeId node) {
  auto bytes = bytesOf(chain);
  return bytes - std::min(bytes, store(node).summary.heldOf(chain.id));
}

bool HealingState::hopeless(const ChainInfo& chain, const ChainMember& m) {
  if (isServing(m)) return false;
  auto& s = store(m.node);
  auto apart = s.summary.apart.find(chain.tail().orDefault(NodeId()));
  bool refuses = s.summary.alive && budget_.isBelowFloor(m.node) && missingAt(chain, m.node) != 0 &&
                 claimOf(chain, m.node) != SpaceClaim::URGENT;
  return s.summary.lost || s.full() || refuses || (apart != s.summary.apart.end() && apart->second);
}

bool HealingState::stays(const ChainInfo& chain, const ChainMember& m) {
  return !hopeless(chain, m) && store(m.node).duty != Duty::DRAINING;
}

bool HealingState::comes(const ChainInfo& chain, const ChainMember& m) {
  return !isServing(m) && store(m.node).summary.alive && stays(chain, m);
}

bool HealingState::badAt(const ChainInfo& chain, NodeId node) {
  return store(node).summary.bad.count(chain.id) != 0;
}

Obstacle HealingState::atSource(const ChainInfo& chain) {
  if (chain.servingCount() == 0) return Obstacle::NOT_SERVED;
  return badAt(chain, KJ_ASSERT_NONNULL(chain.tail())) ? Obstacle::BAD_BLOCKS : Obstacle::NONE;
}

bool HealingState::atRest(const ChainInfo& chain) {
  auto well = [&](auto& m) {
    return isServing(m) && store(m.node).takes() && !badAt(chain, m.node);
  };
  return chain.members.size() == chain.replicas &&
         std::all_of(chain.members.begin(), chain.members.end(), well);
}

void HealingState::enter(const ChainInfo& chain, const ChainMember& m) {
  auto& s = store(m.node);
  s.count(bytesOf(chain));
  if (!comes(chain, m) || atSource(chain) != Obstacle::NONE) return;
  s.comingBytes += missingAt(chain, m.node);
  budget_.taken(m.node, missingAt(chain, m.node));
  s.coming[lacksReplicas(chain)] += s.summary.apart.count(KJ_ASSERT_NONNULL(chain.tail())) == 0;
}

void HealingState::leave(const ChainInfo& chain, NodeId node) {
  auto& s = store(node);
  s.load -= std::min(s.load, bytesOf(chain));
  s.places -= 1;
}

void HealingState::findMeans(StoreGroup& group) {
  struct Sum {
    uint64_t places = 0, stores = 0;
  } all;
  std::map<size_t, Sum> zones;
  double load = 0, capacity = 1;
  for (auto* s : group.all) {
    if (!s->takes()) continue;
    load += static_cast<double>(s->load);
    capacity += s->capacity;
    for (auto* sum : {&all, &zones[s->zone]}) *sum = {sum->places + s->places, sum->stores + 1};
  }
  group.mean = load / capacity;
  for (auto* s : group.all) {
    if (!s->takes()) continue;
    auto zone = zones[s->zone];
    s->fairPlaces[!group.isEverything()] =
        std::min(all.places / all.stores, zone.places / zone.stores);
  }
}

}  // namespace dfs
