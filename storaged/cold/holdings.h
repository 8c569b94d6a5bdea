#pragma once
// What the members of a stripe have of one block, and what follows from that.
//
// Thread: the loop's; values.

#include "storaged/cold/fragment_client.h"

namespace dfs {

struct Setbacks {
  // Members that are not tried again for the other blocks of a pass.
  std::set<NodeId> silent, full;
};

struct Holding {
  StripeMember member;
  bool isTarget = false;
  bool hasAnswered = false;
  bool isFull = false;
  std::optional<FragmentState> fragment = {};

  bool has(uint64_t manifest) const { return fragment && fragment->ref.manifest == manifest; }
  bool hasGood(uint64_t manifest) const { return has(manifest) && !fragment->isBad; }
  bool wants(uint64_t manifest) const {
    return isTarget && hasAnswered && !isFull && !hasGood(manifest);
  }
};

using Holdings = std::vector<Holding>;  // one for each member

struct Findings {
  // Findings about any number of blocks.
  Positions incomplete = {}, degraded = {};  // As in StripeReport.
  bool isInUse = false;                      // There is a cold block or a fragment.
  bool hasLeftovers = false;      // There are fragments of another manifest than the block's.
  bool mayHaveOldSeals = false;   // A stale target that has answered may have outdated seals.
  bool mayLackManifests = false;  // The chain may lack manifests that could yet be recovered.
  bool needsWork = false;
  bool needsReading = false;
  // Fragments must be read for a copy, for a rebuild, or to learn what is lost.
  bool hasFailed = false;  // Another try may get further, even if no member changes.

  static Findings unknown() {
    return {.incomplete = ~Positions(),
            .isInUse = true,
            .mayHaveOldSeals = true,
            .mayLackManifests = true,
            .hasFailed = true};
  }
  void add(const Findings& other);
};

Findings assess(ErasureCode code, const Holdings& holdings, std::optional<uint64_t> manifest,
                uint64_t epoch);
// `manifest` is the id of the block's manifest, if the block is cold with this code.

Positions silentPositions(const Holdings& holdings);
// Returns the positions of which a member has not answered.

struct StripeListing {
  Holdings none;  // The holdings of a block without fragments.
  std::map<BlockId, Holdings> blocks;
  BlockId upTo;  // How far the listing reaches.

  const Holdings& of(BlockId block) const {
    return blocks.contains(block) ? blocks.at(block) : none;
  }
};

Task<StripeListing> listStripe(FragmentClient& client, Stripe stripe, uint64_t epoch, IdRange range,
                               Setbacks& setbacks);
// Lists the first part of that range. The members in `setbacks.silent` are not asked, and those
// that fail are added to it. Both references outlive the call.

}  // namespace dfs
