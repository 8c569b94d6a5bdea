#pragma once
// What a Picture (picture.h) shows of the fragments of cold blocks (docs/design/cold-data.md).
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

namespace dfs::fsck {

struct FragmentCensus {
  // The fragments that were found for one manifest.
  Positions good, present;
  // A bad fragment counts as present, since most of its chunks may be intact.

  std::set<std::string> badOn;
};

FragmentCensus countFragments(const Picture& picture, BlockId block, const Copy& manifest);

uint32_t readableWith(Positions positions, const Copy& manifest);
// Returns how many bytes at the start of the block the fragments at these positions give, or
// kBlockBytes if the block can be decoded.

bool isRecoveringManifests(const ChainInfo& chain);
// Returns true while the chain rebuilds lost manifests from their fragments (Z9).

std::set<NodeId> possibleHolders(const View& view, const ChainInfo& chain, ErasureCode code);
// Returns the members of the chain's stripe for `code`, or without a code those of all its stripes.
// Restored metadata learns of members only when they register (Z8), so after a restore the result
// for a code also includes all stores that are offline.

std::set<NodeId> absentHolders(const Picture& picture, const ChainInfo& chain, ErasureCode code);
// Returns those of possibleHolders() that are offline or do not answer.

Positions reachablePositions(const Picture& picture, const ChainInfo& chain, ErasureCode code);

}  // namespace dfs::fsck
