// How many bytes each chain occupies here: the units that have data on the disk, not the lengths of its blocks.
//
// The totals follow every change of the sums and are committed with the index. Only an index that an older release has written is
// scanned, in the background.

#include "storaged/block/disk_block_store.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs::block {
namespace {

constexpr const char* kUsageKey = "usage";
constexpr uint32_t kBlocksCountedAtOnce = 256;

}  // namespace

kj::Maybe<ChainBytes> DiskBlockStore::held() {
  if (countedBelow_ != kAllCounted) return nullptr;
  return held_;
}

uint32_t DiskBlockStore::storedBytes(BlockId block, uint32_t firstUnit) {
  // By lookups: a cursor would step over every block that was erased since the last checkpoint.
  auto found = record(block);
  uint32_t end = found == nullptr ? 0 : bytesIn(KJ_ASSERT_NONNULL(found).slot) / kUnitBytes;
  auto all = sums(block, firstUnit, end - kj::min(end, firstUnit));
  return std::count_if(all.begin(), all.end(), occupiesDisk) * kUnitBytes;
}

void DiskBlockStore::addUsage(BlockId block, int64_t bytes) {
  if (bytes == 0 || block >= countedBelow_) return;
  auto& total = held_[block.chain()];
  total += bytes;
  if (total == 0) held_.erase(block.chain());
}

void DiskBlockStore::loadUsage(uint64_t log) {
  auto found = index_->get(kMetaTable, bytesOf(kUsageKey));
  KJ_IF_MAYBE(bytes, found) {
    auto usage = decodeUsage(*bytes);
    if (usage.log != log) return;
    held_ = kj::mv(usage.held);
    countedBelow_ = kAllCounted;
  }
}

void DiskBlockStore::putUsage() {
  if (countedBelow_ != kAllCounted) return;
  index_->put(kMetaTable, bytesOf(kUsageKey), bytesOf(encode(Usage{log_.number(), held_})));
}

Task<void> DiskBlockStore::countUsage() {
  for (BlockId last; countedBelow_ != kAllCounted;) {
    auto blocks = list(last, kBlocksCountedAtOnce);
    if (!blocks.empty()) last = blocks.back();
    countedBelow_ = blocks.size() < kBlocksCountedAtOnce ? kAllCounted : BlockId(last.value + 1);
    for (auto block : blocks) addUsage(block, storedBytes(block));
    co_await env_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
  }
}

}  // namespace dfs::block
