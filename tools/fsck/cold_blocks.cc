#include "tools/fsck/cold_blocks.h"

#include "storaged/block/manifest.h"

#include <algorithm>

namespace dfs::fsck {
namespace {

bool isReachable(const Picture& picture, NodeId id) {
  auto* node = picture.view.node(id);
  return node != nullptr && node->online && !picture.silent.contains(id);
}

}  // namespace

FragmentCensus countFragments(const Picture& picture, BlockId block, const Copy& manifest) {
  FragmentCensus census;
  for (auto [at, end] = picture.fragments.equal_range(block); at != end; ++at) {
    auto& fragment = at->second;
    if (fragment.manifest != manifest.digest) continue;
    census.present.set(fragment.position);
    if (fragment.bad) {
      census.badOn.insert(picture.nameOf(fragment.node));
    } else {
      census.good.set(fragment.position);
    }
  }
  return census;
}

uint32_t readableWith(Positions positions, const Copy& manifest) {
  if (positions.count() >= manifest.code.data) return kBlockBytes;
  uint32_t leading = 0;
  while (positions.test(leading)) ++leading;
  return leading * Manifest{.code = manifest.code, .length = manifest.length}.fragmentBytes();
}

bool isRecoveringManifests(const ChainInfo& chain) {
  return std::ranges::any_of(chain.stripes, [](auto& one) { return one.manifestsLostAt != 0; });
}

std::set<NodeId> possibleHolders(const View& view, const ChainInfo& chain, ErasureCode code) {
  std::set<NodeId> holders;
  for (auto& stripe : chain.stripes) {
    if (code && stripe.code != code) continue;
    for (auto& member : stripe.members) holders.insert(member.node);
  }
  if (!code || leapOf(view.version, kVersionBits) == 0) return holders;
  for (auto& [id, node] : view.nodes) {
    if (!node.online) holders.insert(id);
  }
  return holders;
}

std::set<NodeId> absentHolders(const Picture& picture, const ChainInfo& chain, ErasureCode code) {
  auto holders = possibleHolders(picture.view, chain, code);
  std::erase_if(holders, [&](NodeId id) { return isReachable(picture, id); });
  return holders;
}

Positions reachablePositions(const Picture& picture, const ChainInfo& chain, ErasureCode code) {
  Positions positions;
  if (auto* stripe = chain.stripe(code)) {
    for (auto& member : stripe->members) {
      if (isReachable(picture, member.node)) positions.set(member.position);
    }
  }
  return positions;
}

}  // namespace dfs::fsck
