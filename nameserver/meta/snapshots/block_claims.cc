#include "nameserver/meta/snapshots/block_claims.h"

#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>

namespace dfs::meta {

bool hasTooManyClaims(Store& store, BlockId block) {
  return store.count(Table::BLOCK, key(block.value), kClaimsPerStepMax + 1) > kClaimsPerStepMax;
}

std::vector<BlockClaim> claimsOn(Store& store, BlockId block) {
  std::vector<BlockClaim> claims;
  auto prefix = key(block.value);
  for (auto at = store.from(Table::BLOCK, prefix); hasPrefix(*at, prefix); at->next()) {
    auto k = at->key();
    if (isPreimageUse(k)) {
      claims.push_back({{BlockUser::SNAPSHOT, keyNumber(k, 3)},
                        static_cast<uint32_t>(decodeNumber(at->value()))});
      continue;
    }
    InodeId ino(keyNumber(k, 1));
    auto end = store.row(ino, keyNumber(k, 2)).orDefault(RowRecord()).end;
    bool isKept = store.anyInode(ino).orDefault(Inode()).kept;
    claims.push_back(
        {{isKept ? BlockUser::HISTORY : BlockUser::CURRENT, ino.value}, end, keyNumber(k, 2)});
  }
  std::sort(claims.begin(), claims.end(), [](auto& a, auto& b) { return a.user > b.user; });
  uint32_t covered = 0;
  for (auto& claim : claims) {
    claim.begin = std::min(covered, claim.end);
    covered = std::max(covered, claim.end);
  }
  return claims;
}

uint32_t endInSnapshots(Store& store, BlockId block, const std::vector<BlockClaim>& claims) {
  uint32_t end = 0;
  for (auto& claim : claims) {
    if (claim.end <= end || claim.user.of == BlockUser::CURRENT) continue;
    if (claim.user.of == BlockUser::SNAPSHOT ||
        isInSnapshot(store, InodeId(claim.user.id), claim.index, block))
      end = claim.end;
  }
  return end;
}

}  // namespace dfs::meta
