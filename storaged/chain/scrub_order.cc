#include "storaged/chain/scrub_order.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kPastSmallBlocks = UINT64_MAX;  // as a position
constexpr uint32_t kScannedAtOnce = 512;           // then clients have their turn
constexpr uint64_t kBatchesPerRound = 8;
constexpr uint32_t kShortBatchesMax = 3;  // or a trickle of new blocks would cause endless scans

}  // namespace

void ScrubOrder::seek(Cursor to) {
  cursor_ = to;
  small_.clear();
  large_.reset();
  shortBatches_ = 0;
  isAtEnd_ = false;
  ++seeks_;
}

Task<void> ScrubOrder::prepare() {
  while (small_.empty() && !large_ && !isAtEnd_) {
    if (shortBatches_ == kShortBatchesMax) endWindow();
    if (cursor_.lastSmall.first != kPastSmallBlocks) {
      co_await listSmall();
      continue;
    }
    co_await findLarge();
    if (!large_ && !isAtEnd_) co_await clock_.timer().afterDelay(kj::MILLISECONDS);
  }
}

void ScrubOrder::endWindow() {
  shortBatches_ = 0;
  bool wasLast = cursor_.window.upTo == IdRange().upTo;
  cursor_.lastSmall = {wasLast ? kPastSmallBlocks : 0, BlockId()};
  if (!wasLast) cursor_.window = {cursor_.window.upTo};
}

std::optional<BlockId> ScrubOrder::take() {
  if (large_) cursor_.lastLarge = *large_;
  if (small_.empty()) return std::exchange(large_, std::nullopt);
  std::pop_heap(small_.begin(), small_.end(), std::greater<>());
  cursor_.lastSmall = small_.back();
  small_.pop_back();
  if (small_.empty()) small_.shrink_to_fit();
  return cursor_.lastSmall.second;
}

Task<void> ScrubOrder::listSmall() {
  auto seeks = seeks_;
  auto wanted = std::max<size_t>(
      batchMin_, std::min<size_t>(store_.blockCount(), windowBlocks_) / kBatchesPerRound);
  std::vector<Place> nearest;  // a heap, the farthest on top
  bool mayEndWindow = cursor_.lastSmall == Place() && cursor_.window.upTo == IdRange().upTo;
  size_t scanned = 0;
  for (auto left = cursor_.window;;) {
    auto page = co_await readBlockPage(clock_, store_, left, kScannedAtOnce, Digests::WITHOUT);
    if (seeks != seeks_) co_return;
    for (const auto& entry : page.blocks) {
      auto block = left.above = entry.first;
      if (!isSmallBlock(store_, block)) continue;
      Place place(std::min(store_.position(block), kPastSmallBlocks - 1), block);
      if (place <= cursor_.lastSmall) continue;
      nearest.push_back(place);
      std::push_heap(nearest.begin(), nearest.end());
      if (nearest.size() <= wanted) continue;
      std::pop_heap(nearest.begin(), nearest.end());
      nearest.pop_back();
    }
    if (page.atEnd) break;
    scanned += page.blocks.size();
    if (mayEndWindow && scanned >= windowBlocks_) {
      cursor_.window.upTo = left.above;
      break;
    }
    co_await clock_.timer().afterDelay(kj::MILLISECONDS);
  }
  if (nearest.size() < wanted)
    shortBatches_ = nearest.empty() ? kShortBatchesMax : shortBatches_ + 1;
  small_ = kj::mv(nearest);
  std::make_heap(small_.begin(), small_.end(), std::greater<>());
}

Task<void> ScrubOrder::findLarge() {
  for (uint32_t i = 0; i < kScannedAtOnce && !large_; ++i) {
    auto seeks = seeks_;
    co_await store_.prefetch(cursor_.lastLarge, 2);
    if (seeks != seeks_) co_return;
    auto next = store_.list(cursor_.lastLarge, 1);
    isAtEnd_ = next.empty();
    if (isAtEnd_) co_return;
    if (isSmallBlock(store_, next[0])) {
      cursor_.lastLarge = next[0];
    } else {
      large_ = next[0];
    }
  }
}

}  // namespace dfs
