#include "common/cluster/space_rule.h"

#include <algorithm>

namespace dfs {
namespace {

bool isSsdStore(const View& view, NodeId store) {
  const auto* node = view.node(store);
  return node != nullptr && node->isIn(StorageClass::SSD);
}

bool isDrainedByForce(const View& view, NodeId store) {
  const auto* node = view.node(store);
  return node != nullptr && node->role.duty == Duty::DRAINING && node->role.isForced;
}

}  // namespace

uint64_t roomToLeave(SpaceClaim claim, const NodeInfo& store, uint64_t totalBytes) {
  if (claim == SpaceClaim::URGENT) return 0;
  bool displaces = claim == SpaceClaim::OTHER_CLASS && store.isIn(StorageClass::SSD);
  return totalBytes / (displaces ? kOtherClassShare : kBackgroundShare);
}

bool isOfOtherClass(const View& view, const ChainInfo& chain, NodeId store) {
  auto isOwn = [&chain](const NodeInfo& node) { return node.isIn(chain.pool.storageClass); };
  const auto* node = view.node(store);
  return node != nullptr && !isOwn(*node) &&
         std::ranges::any_of(view.nodes, [&](auto& other) { return isOwn(other.second); });
}

SpaceClaim claimOfResync(const View& view, const ChainInfo& chain, NodeId target) {
  if (std::ranges::any_of(chain.members, [&](auto& m) { return isDrainedByForce(view, m.node); }))
    return SpaceClaim::URGENT;
  if (isOfOtherClass(view, chain, target)) return SpaceClaim::OTHER_CLASS;
  return chain.servingCount() < chain.replicas ? SpaceClaim::URGENT : SpaceClaim::BACKGROUND;
}

SpaceClaim claimOfFragment(const View& view, const ChainInfo& chain, const Stripe& stripe,
                           StripeMember target, bool isRebuild) {
  // A stripe has no class of its own: it belongs on hard disks if any other position lies on one.
  bool isOnHardDisks = false;
  for (const auto& m : stripe.members) {
    if (m.position == target.position && isDrainedByForce(view, m.node)) return SpaceClaim::URGENT;
    isOnHardDisks |=
        m.position != target.position && stripe.isTarget(m) && !isSsdStore(view, m.node);
  }
  if (chain.pool.storageClass != StorageClass::ANY && stripe.code.width() > 1 &&
      isSsdStore(view, target.node) == isOnHardDisks)
    return SpaceClaim::OTHER_CLASS;
  return isRebuild ? SpaceClaim::URGENT : SpaceClaim::BACKGROUND;
}

ConversionEffect::ConversionEffect(const View& view, const ChainInfo& chain, ErasureCode from,
                                   ErasureCode to, uint32_t length) {
  auto add = [&](ErasureCode code, int64_t sign) {
    if (!code) {
      for (const auto& m : chain.members) byStore_[m.node] += sign * length;
    } else if (const auto* stripe = chain.stripe(code)) {
      for (const auto& m : stripe->members) {
        if (stripe->isTarget(m)) byStore_[m.node] += sign * fragmentBytesOf(length, code);
      }
    }
  };
  if (length == 0) return;
  add(from, -1);
  add(to, 1);
  auto classOf = [&](NodeId store) {
    return chain.pool.storageClass != StorageClass::ANY && isSsdStore(view, store);
  };
  std::map<bool, int64_t> byClass;
  for (auto [store, bytes] : byStore_) byClass[classOf(store)] += bytes;
  for (auto [store, bytes] : byStore_) {
    if (byClass[classOf(store)] > 0) growing_.insert(store);
  }
}

}  // namespace dfs
