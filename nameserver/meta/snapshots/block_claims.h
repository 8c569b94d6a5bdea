#pragma once
// Divides a block among the files, history and snapshots that use it, so that each byte counts once (F11).
//
// Thread: the loop's. A function of the store alone; results are copies.

#include "nameserver/meta/store.h"

#include <compare>

namespace dfs::meta {

struct BlockUser {
  // Data counts for the greatest of its users.
  enum Class { SNAPSHOT, HISTORY, CURRENT } of;
  uint64_t id;  // of the snapshot or inode
  auto operator<=>(const BlockUser&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct BlockClaim {
  BlockUser user;
  uint32_t end;        // it uses the bytes below
  uint64_t index = 0;  // of the row, in a file
  uint32_t begin = 0;  // greater users have the bytes below; at most `end`

  uint32_t bytes(const HoleMap& holes) const {
    return holes.allocated(end) - holes.allocated(begin);
  }
};

inline constexpr uint32_t kClaimsPerStepMax = 16384;
bool hasTooManyClaims(Store& store, BlockId block);  // to read them in one step of the loop
std::vector<BlockClaim> claimsOn(Store& store, BlockId block);
// One for each row or pre-image that names it, the greatest user first.
uint32_t endInSnapshots(Store& store, BlockId block, const std::vector<BlockClaim>& claims);
// How much of it snapshots would keep if history expired; they also see rows that have not changed.

}  // namespace dfs::meta
