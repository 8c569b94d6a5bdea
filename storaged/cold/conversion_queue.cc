#include "storaged/cold/conversion_queue.h"

namespace dfs {
namespace {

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
    // While its index is cached, so that the next start finds the new fragments checked.
    if (err == Errno::OK && lane.to && !queued_.contains(lane))
      converter_.checkSoon({lane.chain, lane.to});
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
  if (conversion.code)
    co_return co_await converter_.encode(block, conversion.expected, conversion.code);
  if (!seen->manifest) co_return Errno::OK;
  const auto& view = parts_.keeper.view();
  ConversionEffect effect(view, *view.chain(block.chain()), seen->manifest->code, {},
                          seen->stored.length);
  auto claim =
      effect.growsClassOf(parts_.keeper.self()) ? SpaceClaim::BACKGROUND : SpaceClaim::URGENT;
  co_return co_await converter_.restore(block, conversion.expected, kBlockBytes,
                                        BlockConverter::Losses::REFUSED, claim);
}

}  // namespace dfs
