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
  // About any number of blocks.
  Positions incomplete = {}, degraded = {};  // as in StripeReport
  bool isInUse = false;                      // there is a cold block or a fragment
  bool hasLeftovers = false;                 // fragments of another manifest than the block's
  bool mayHaveOldSeals = false;              // at a stale target that has answered
  bool mayLackManifests = false;             // that could yet be recovered
  bool needsWork = false;
  bool needsReading = false;  // for a copy, for a rebuild, or to learn what is lost
  bool hasFailed = false;  // another try may get further, even if no member changes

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
// manifest: the id of the block's, if it is cold with this code.

Positions silentPositions(const Holdings& holdings);  // of which a member has not answered

struct StripeListing {
  Holdings none;  // of a block without fragments
  std::map<BlockId, Holdings> blocks;
  BlockId upTo;  // how far it reaches

  const Holdings& of(BlockId block) const {
    return blocks.contains(block) ? blocks.at(block) : none;
  }
};

Task<StripeListing> listStripe(FragmentClient& client, Stripe stripe, uint64_t epoch, IdRange range,
                               Setbacks& setbacks);
// The first part of that range. The silent members are not asked, and those that fail join them.
// Both references outlive the call.

}  // namespace dfs
