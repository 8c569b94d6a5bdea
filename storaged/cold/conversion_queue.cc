#include "storaged/cold/conversion_queue.h"

#include "common/cluster/conversion_floor.h"

namespace dfs {
namespace {

bool hasRoomToSpare(BlockStore& store) {
  auto space = store.space();
  return isAboveConversionFloor(space.freeBytes, space.totalBytes);
}

bool replicasSurviveAsMuch(const ViewKeeper& keeper, StripeId id) {
  // As the stripe does now, although the chain has lost members.
  const auto* stripe = keeper.stripe(id);
  if (stripe == nullptr || stripe->manifestsLostAt != 0) return false;
  const auto& chain = *keeper.view().chain(id.chain);
  Positions listed;
  for (auto member : stripe->members) listed.set(member.position);
  return chain.servingCount() == chain.members.size() &&
         chain.members.size() + id.code.data > listed.count();
}

}  // namespace

Task<ConversionQueue::Answer> ConversionQueue::replace(IdRange range, Conversions wanted) {
  auto chain = range.upTo.chain();
  for (auto at = queued_.lower_bound({chain}); at != queued_.end() && at->first.chain == chain;) {
    auto& queue = at->second;
    queue.erase(queue.upper_bound(range.above), queue.upper_bound(range.upTo));
    at = queue.empty() ? queued_.erase(at) : std::next(at);
  }
  Answer answer;
  auto stalled = stalled_[chain].block;
  if (stalled > range.above && stalled <= range.upTo && !wanted.contains(stalled))
    stalled_.erase(chain);
  for (const auto& entry : wanted) {
    bool suits = co_await converter_.isSuitable(entry.first);
    if (!suits && entry.second.code) {
      answer.unsuitable.push_back(entry.first);
      continue;
    }
    auto failure = failures_[laneOf(entry.first, entry.second)];
    if (failure != Errno::OK) answer.lastFailure = failure;
    add(entry.first, entry.second);
  }
  co_return answer;
}

ConversionQueue::Lane ConversionQueue::laneOf(BlockId block, const Conversion& conversion) {
  return {block.chain(), manifestOf(parts_.store, block).value_or(Manifest()).code,
          conversion.code};
}

void ConversionQueue::add(BlockId block, Conversion conversion) {
  auto& queue = queued_[laneOf(block, conversion)];
  if (queue.size() < kPerLaneMax) queue[block] = conversion;
  if (!isWorking_) tasks_.add(work());
}

Task<void> ConversionQueue::work() {
  isWorking_ = true;
  KJ_DEFER(isWorking_ = false);
  for (;;) {
    co_await parts_.pace.conversionTurn();
    if (queued_.empty()) co_return;
    auto next = queued_.upper_bound(last_);
    if (next == queued_.end()) next = queued_.begin();
    auto lane = last_ = next->first;
    auto taken = next->second.extract(next->second.begin());
    if (next->second.empty()) queued_.erase(next);
    auto err = co_await convert(taken.key(), taken.mapped());
    // Any other failure concerns only this block.
    bool isStuck = err == Errno::NO_SPACE || err == Errno::AGAIN || err == Errno::WRONG_EPOCH;
    if (isStuck) queued_.erase(lane);
    bool isRace = err == Errno::STALE || err == Errno::BUSY || err == Errno::WRONG_EPOCH;
    failures_[lane] = isRace ? Errno::OK : err;
  }
}

Task<Errno> ConversionQueue::convert(BlockId block, Conversion conversion) {
  auto seen = co_await parts_.updater.look(block);
  if (!seen.ok()) co_return seen.err();
  bool isSafeReturn = !conversion.code && seen->manifest &&
                      replicasSurviveAsMuch(parts_.keeper, {block.chain(), seen->manifest->code});
  if (!parts_.keeper.isComplete(block.chain()) && !isSafeReturn) co_return Errno::AGAIN;
  if (StripeId id{block.chain(), conversion.code}; id.code && converter_.targetsOf(id).empty()) {
    const auto* stripe = parts_.keeper.stripe(id);
    co_return stripe == nullptr || stripe->isClosed ? Errno::WRONG_EPOCH : Errno::AGAIN;
  }
  bool restores = seen->manifest && seen->manifest->code != conversion.code;
  if (restores && conversion.code) {
    auto stalled = stalled_[block.chain()];
    bool isWaiting = false;
    if (stalled.err != Errno::OK) isWaiting = co_await converter_.isSuitable(stalled.block);
    if (isWaiting && !manifestOf(parts_.store, stalled.block)) co_return stalled.err;
  }
  if (restores) {
    if (!conversion.code && !hasRoomToSpare(parts_.store)) co_return Errno::NO_SPACE;
    auto err = co_await converter_.restore(block, conversion.expected, kBlockBytes,
                                           BlockConverter::Losses::REFUSED);
    if (err != Errno::OK) co_return err;
    conversion.expected = following(conversion.expected);
  }
  if (!conversion.code) co_return Errno::OK;
  auto err = co_await converter_.encode(block, conversion.expected, conversion.code);
  if (restores && (err == Errno::NO_SPACE || err == Errno::AGAIN))
    stalled_[block.chain()] = {block, err};
  co_return err;
}

}  // namespace dfs
