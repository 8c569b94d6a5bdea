#pragma once
// Divides a block among the files, history and snapshots that use it, so that each byte counts once
// (F11).
//
// Thread: the loop's. A function of the store alone; results are copies.

#include "nameserver/meta/store.h"

#include <compare>

namespace dfs::meta {

struct BlockUser {
  // Data counts for the user that compares highest.
  enum Class { SNAPSHOT, HISTORY, CURRENT } of;
  uint64_t id;  // The id of the snapshot or inode.
  auto operator<=>(const BlockUser&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct BlockClaim {
  BlockUser user;
  uint32_t end;        // The user references the bytes below this offset.
  uint64_t index = 0;  // The index of the block map entry, if the user is a file.
  uint32_t begin = 0;  // The bytes below this offset count for higher users. It is at most `end`.

  uint32_t bytes(const HoleMap& holes) const {
    return holes.allocated(end) - holes.allocated(begin);
  }
};

inline constexpr uint32_t kClaimsPerStepMax = 16384;
bool hasTooManyClaims(Store& store, BlockId block);
// Returns whether the block has too many claims to read in one step of the event loop.

std::vector<BlockClaim> claimsOn(Store& store, BlockId block);
// Returns one claim for each block map entry or pre-image that names the block, the highest user
// first.

uint32_t endInSnapshots(Store& store, BlockId block, const std::vector<BlockClaim>& claims);
// Returns how much of the block snapshots would keep if history expired. Snapshots also see block
// map entries that have not changed, and so have no pre-image.

}  // namespace dfs::meta
