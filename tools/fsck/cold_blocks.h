#pragma once
// What a picture shows of the fragments of cold blocks (docs/design/cold-data.md).
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

namespace dfs::fsck {

struct FragmentCensus {
  // Of one manifest.
  Positions good, present;  // a bad fragment is present: most of its chunks may be intact
  std::set<std::string> badOn;
};

FragmentCensus countFragments(const Picture& picture, BlockId block, const Copy& manifest);

uint32_t readableWith(Positions positions, const Copy& manifest);
// Bytes at the start of the block; kBlockBytes if it can be decoded.

bool isRecoveringManifests(const ChainInfo& chain);  // Z9

std::set<NodeId> possibleHolders(const View& view, const ChainInfo& chain, ErasureCode code);
// The members of that stripe, or without a code of all the chain's stripes. Restored metadata learns
// of members only when they register (Z8), so there a code adds all stores that are offline.
std::set<NodeId> absentHolders(const Picture& picture, const ChainInfo& chain, ErasureCode code);
// Those of them that are offline or silent.

Positions reachablePositions(const Picture& picture, const ChainInfo& chain, ErasureCode code);

}  // namespace dfs::fsck
