#include "nameserver/cluster/fence.h"

namespace dfs {
namespace {

bool inUse(MemberState state) {
  return state == MemberState::SERVING || state == MemberState::SYNCING;
}

std::string chainText(const ChainInfo& chain) {
  return "chain " + std::to_string(chain.id.value);
}

std::string goneUnsettled(const View& view, const StoreRegistry& registry, const ChainInfo& chain,
                          const ChainMember& gone) {
  auto& name = view.nodes.at(gone.node).name;
  if (inUse(gone.state)) return name + " is unreachable and still a member of " + chainText(chain);
  for (auto& m : chain.members) {
    if (!inUse(m.state)) continue;
    auto other = registry.find(m.node);
    if (other != nullptr && other->viewInstalled >= registry.find(gone.node)->outAt) continue;
    auto info = view.node(m.node);
    return (info == nullptr ? "a daemon" : info->name) + " has not yet installed that " + name +
           " left " + chainText(chain);
  }
  return {};
}

}  // namespace

std::string unsettled(const View& view, const StoreRegistry& registry, uint64_t version) {
  std::set<NodeId> gone;
  for (auto& [id, node] : view.nodes) {
    auto store = registry.find(id);
    if (registry.presence(node) == Presence::GONE) {
      if (store == nullptr || store->outAt == 0)
        return node.name + " is unreachable and its chains have not been reconfigured yet";
      gone.insert(id);
      continue;
    }
    if (store == nullptr || store->registration == 0) {
      return node.name + " has not yet registered with this name server";
    }
    if (store->viewSettled < version) {
      return node.name + " has not yet settled the writes of ended sessions";
    }
  }
  if (gone.empty()) return {};
  for (auto& [id, chain] : view.chains) {
    for (auto& m : chain.members) {
      auto why = gone.contains(m.node) ? goneUnsettled(view, registry, chain, m) : "";
      if (!why.empty()) return why;
    }
  }
  return {};
}

}  // namespace dfs
