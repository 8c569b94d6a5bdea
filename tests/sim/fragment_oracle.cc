#include "tests/sim/fragment_oracle.h"

#include "storaged/cold/cold_data.h"

namespace dfs {
namespace {

std::string aboutBlock(BlockId id, const std::string& what) {
  return "block " + std::to_string(id.value) + " of chain " + std::to_string(id.chain().value) +
         " " + what;
}

}  // namespace

FragmentOracle::FragmentOracle(SimCluster& cluster) : cluster_(cluster) {
  auto* member = cluster.member(cluster.leader().value());
  view_ = member->leader()->cluster->view();
  for (uint32_t i = 0; i < cluster.stores(); ++i) {
    const auto* cold = cluster.storeRuns(i) ? cluster.store(i).cold() : nullptr;
    if (cold == nullptr) continue;
    auto& store = cold->parts.store;
    auto& keeper = cold->parts.keeper;
    nodes_[i] = keeper.self();
    for (auto id : store.list(BlockId(), UINT32_MAX)) {
      auto state = KJ_ASSERT_NONNULL(store.find(id));
      if (isFragmentKey(id)) {
        auto label = FragmentLabel::decode(state.label).value();
        blocks_[label.manifest.block].fragments.push_back({i, id, label});
      } else if (keeper.serves(id.chain()) && view_.chain(id.chain()) != nullptr &&
                 view_.chain(id.chain())->stateOf(keeper.self()) == MemberState::SERVING) {
        // Whatever its epoch: the members hear of a new one at different times.
        blocks_[id].replicas.push_back({i, state, Manifest::decode(state.label)});
      }
    }
  }
  for (auto& [id, block] : blocks_) block.isNamed = member->queries().isNamed(id);
}

size_t FragmentOracle::coldBlocks() const {
  return std::ranges::count_if(blocks_, [](auto& entry) {
    return !entry.second.replicas.empty() && entry.second.replicas[0].manifest;
  });
}

size_t FragmentOracle::fragments() const {
  size_t count = 0;
  for (const auto& entry : blocks_) count += entry.second.fragments.size();
  return count;
}

std::string FragmentOracle::undecodable() const {
  auto unseen = cluster_.stores() - nodes_.size();
  for (const auto& [id, block] : blocks_) {
    for (const auto& replica : block.replicas) {
      if (!block.isNamed || !replica.manifest) continue;
      Positions found;
      for (const auto& one : block.fragments) {
        if (one.label.manifest.encode() == replica.state.label) found.set(one.label.position);
      }
      if (found.count() + unseen < replica.manifest->code.data)
        return aboutBlock(id, "has only the fragments " + found.to_string());
    }
  }
  return "";
}

bool FragmentOracle::sealCounts(BlockId id, const Fragment& fragment) const {
  const auto* stripe = view_.chain(id.chain())->stripe(fragment.label.manifest.code);
  StripeMember trusted{nodes_.at(fragment.store), fragment.label.position, false};
  return fragment.label.sealedIn != 0 && stripe != nullptr &&
         std::ranges::count(stripe->members, trusted) != 0;
}

std::string FragmentOracle::revivable() const {
  for (const auto& [id, block] : blocks_) {
    for (const auto& replica : block.replicas) {
      std::map<uint64_t, Positions> seals;
      for (const auto& one : block.fragments) {
        const auto& manifest = one.label.manifest;
        bool hasSameBytes = replica.manifest && replica.manifest->chunkSums == manifest.chunkSums;
        if (!sealCounts(id, one) || hasSameBytes || older(replica.state.at, manifest.tag)) continue;
        if (seals[manifest.id()].set(one.label.position).count() >= manifest.code.data)
          return aboutBlock(id, "could be recovered as it was before");
      }
    }
  }
  return "";
}

std::string FragmentOracle::unsettled() const {
  for (const auto& [id, block] : blocks_) {
    bool isCold = !block.replicas.empty() && block.replicas[0].manifest;
    if (!isCold && !block.fragments.empty())
      return aboutBlock(id,
                        "has left a fragment on " + cluster_.storeName(block.fragments[0].store));
    if (!isCold || !block.isNamed) continue;
    Positions found;
    std::set<std::string> hosts;
    for (const auto& one : block.fragments) {
      if (one.label.manifest.encode() != block.replicas[0].state.label)
        return aboutBlock(id, "has an outdated fragment");
      if (!sealCounts(id, one)) return aboutBlock(id, "has a fragment without a valid seal");
      found.set(one.label.position);
      hosts.insert(cluster_.hostOf(one.store));
    }
    size_t width = block.replicas[0].manifest->code.width();
    if (found.count() != width || hosts.size() != width || block.fragments.size() != width) {
      return aboutBlock(id, "has the fragments " + found.to_string() + " on " +
                                std::to_string(hosts.size()) + " hosts");
    }
  }
  return "";
}

}  // namespace dfs
