#include "storaged/cold/leaf_digests.h"

#include "storaged/block/digest_table.h"

namespace dfs {
namespace {

constexpr size_t kLeavesPerCall = 4096;

BlockId lastOfRange(BlockId first, uint8_t bits) {
  return BlockId(first.value | ((uint64_t{1} << bits) - 1));
}

}  // namespace

BlockId leafOf(BlockId block) {
  return block::rangeOf(block, kRangeBits.back());
}

IdRange idsOfLeaf(BlockId first) {
  return {first.sequence() == 0 ? first : BlockId(first.value - 1),
          lastOfRange(first, kRangeBits.back())};
}

Task<std::optional<LeafDigests>> readLeafDigests(BlockStore& store, IdRange ids) {
  LeafDigests found{{}, ids.upTo};
  std::vector<std::pair<BlockId, size_t>> todo{
      {BlockId(ids.upTo.chain(), 0), 0}};  // the lowest last
  while (!todo.empty()) {
    if (found.ranges.size() >= kLeavesPerCall) {
      found.upTo = idsOfLeaf(found.ranges.rbegin()->first).upTo;
      break;
    }
    auto [first, level] = todo.back();
    todo.pop_back();
    auto parts = co_await store.rangeDigests(first, kRangeBits.at(level));
    if (!parts.ok() || !*parts) co_return std::nullopt;
    auto bits = kRangeBits.at(level + 1);
    for (auto part = (*parts)->rbegin(); part != (*parts)->rend(); ++part) {
      if (part->first > ids.upTo || lastOfRange(part->first, bits) <= ids.above) continue;
      if (bits != kRangeBits.back()) {
        todo.emplace_back(part->first, level + 1);
      } else {
        bool isUnsure = part->second == block::unsureDigestOf(part->first, store.since());
        found.ranges[part->first] = isUnsure ? kUnsureDigest : part->second;
      }
    }
  }
  co_return found;
}

}  // namespace dfs
