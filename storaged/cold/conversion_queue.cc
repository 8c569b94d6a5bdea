#include "storaged/cold/conversion_queue.h"

namespace dfs {
namespace {

constexpr size_t kConvertedAtOnce = 2;

}  // namespace

Task<std::vector<BlockId>> ConversionQueue::replace(IdRange range, Conversions wanted) {
  std::vector<BlockId> unsuitable;
  for (const auto& entry : wanted) {
    if (!entry.second.code) continue;
    bool suits = co_await converter_.isSuitable(entry.first);
    if (!suits) unsuitable.push_back(entry.first);
  }
  for (auto block : unsuitable) wanted.erase(block);
  auto chain = range.upTo.chain();
  auto& queue = queued_[chain];
  queue.erase(queue.upper_bound(range.above), queue.upper_bound(range.upTo));
  if (queue.empty()) queued_.erase(chain);
  for (auto [block, conversion] : wanted) add(block, conversion);
  co_return unsuitable;
}

void ConversionQueue::add(BlockId block, Conversion conversion) {
  auto& queue = queued_[block.chain()];
  if (queue.size() < kPerChainMax) queue[block] = conversion;
  if (workers_ < kConvertedAtOnce) tasks_.add(work());
}

Task<void> ConversionQueue::work() {
  ++workers_;
  KJ_DEFER(--workers_);
  for (;;) {
    co_await parts_.pace.turn();
    if (queued_.empty()) co_return;
    auto next = queued_.upper_bound(last_);
    if (next == queued_.end()) next = queued_.begin();
    auto chain = last_ = next->first;
    auto taken = next->second.extract(next->second.begin());
    if (next->second.empty()) queued_.erase(next);
    auto err = co_await convert(taken.key(), taken.mapped());
    // Any other failure concerns only this block.
    bool isStuck = err == Errno::NO_SPACE || err == Errno::AGAIN || err == Errno::WRONG_EPOCH;
    if (isStuck) queued_.erase(chain);
    failures_[chain] = isStuck && err != Errno::WRONG_EPOCH ? err : Errno::OK;
  }
}

bool ConversionQueue::hasRoomForReplicas() {
  // The last of the space is for clients.
  return parts_.store.space().freeBytes >= 2 * parts_.store.reserveBytes() + kBlockBytes;
}

Task<Errno> ConversionQueue::convert(BlockId block, Conversion conversion) {
  auto seen = co_await parts_.updater.look(block);
  if (!seen.ok()) co_return seen.err();
  if (!parts_.keeper.isComplete(block.chain())) co_return Errno::AGAIN;
  if (seen->manifest && seen->manifest->code != conversion.code) {
    if (!hasRoomForReplicas()) co_return Errno::NO_SPACE;
    auto err = co_await converter_.restore(block, conversion.expected, kBlockBytes,
                                           BlockConverter::Losses::REFUSED);
    if (err != Errno::OK) co_return err;
    conversion.expected = following(conversion.expected);
  }
  if (!conversion.code) co_return Errno::OK;
  co_return co_await converter_.encode(block, conversion.expected, conversion.code);
}

}  // namespace dfs
