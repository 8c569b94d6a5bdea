#include "storaged/cold/stripe_state.h"

namespace dfs {
namespace {

constexpr uint64_t kFirstRetryMs = 500, kLastRetryMs = 16'000;

}  // namespace

void StripeState::see(const View& view, const ChainInfo& chain) {
  if (std::exchange(epoch_, chain.epoch) != chain.epoch) {
    blockers_.clear();
    reportedClean_.reset();
  }
  Setting now{chain, {}};
  now.chain.epoch = 0;
  auto add = [&](NodeId id) {
    const auto* node = view.node(id);
    now.starts[id] = node != nullptr && node->online ? node->incarnation : 0;
  };
  for (const auto& member : chain.members) add(member.node);
  for (const auto& stripe : chain.stripes) {
    for (const auto& member : stripe.members) add(member.node);
  }
  now.leap = leapOf(chain.epoch, kVersionBits);
  if (setting_ == now) return;
  setting_ = kj::mv(now);
  ++generation_;
  checked_.reset();
  passDueMs_ = retryMs_ = 0;
}

void StripeState::retire() {
  if (!isActive()) return;
  setting_.reset();
  ++generation_;
  suspects_.clear();
  lost_.clear();
}

void StripeState::beginPass(uint64_t nowMs) {
  found_ = {};
  passDueMs_ = nowMs + kPassPeriodMs;
}

void StripeState::endPass(uint64_t nowMs, uint64_t tookMs, uint64_t coldBlocks) {
  checked_ = found_;
  coldBlocks_ = static_cast<int64_t>(coldBlocks);
  retryMs_ = found_.hasFailed ? std::clamp(2 * retryMs_, kFirstRetryMs, kLastRetryMs) : 0;
  // However often passes are asked for, they leave gaps.
  passDueMs_ = std::clamp(passDueMs_, nowMs + std::min(tookMs, kLastRetryMs) + retryMs_,
                          nowMs + kPassPeriodMs);
}

void StripeState::note(const Findings& found, uint64_t nowMs) {
  found_.add(found);
  if (checked_) checked_->add(found);
  if (found.hasFailed) passDueMs_ = std::min(passDueMs_, nowMs + std::max(retryMs_, kFirstRetryMs));
}

void StripeState::noteLost(BlockId block, const UnitSet& units) {
  if (units.none()) {
    lost_.erase(block);
  } else if (lost_.insert_or_assign(block, runsOf(units).front().span().offset).second) {
    KJ_LOG(ERROR, "a cold block has too few fragments left", block, units.count());
  }
}

void StripeState::noteColdBlocks(int change) {
  coldBlocks_ += change;
  if (coldBlocks_ <= 0) requestPass();
}

void StripeState::suspect(BlockId block) {
  if (suspects_.size() < kSuspectsMax) {
    suspects_.insert(block);
  } else {
    note({.mayHaveOldSeals = true, .hasFailed = true}, 0);
  }
}

std::optional<BlockId> StripeState::takeSuspect() {
  isCheckingSuspect_ = !suspects_.empty();
  if (suspects_.empty()) return std::nullopt;
  return suspects_.extract(suspects_.begin()).value();
}

std::optional<uint32_t> StripeState::lostFrom(BlockId block) const {
  return lost_.contains(block) ? std::optional(lost_.at(block)) : std::nullopt;
}

void StripeState::noteBlocker(NodeId node, uint64_t epoch) {
  if (epoch == epoch_) blockers_.insert(node);
}

StripeReport StripeState::report(ErasureCode code) {
  StripeReport report{epoch_, blockers_, lost_.size(), checked_.has_value()};
  if (!checked_) return report;
  Positions all((1U << code.width()) - 1);
  report.hasManifests = !checked_->mayLackManifests;
  // What a stripe has to hold is not known while manifests are being recovered.
  if (manifestsLostAt(setting_->chain) == 0) report.complete = all & ~checked_->incomplete;
  report.degraded = all & checked_->degraded;
  report.isClean = !checked_->mayHaveOldSeals && suspects_.empty() && !isCheckingSuspect_;
  report.isEmpty = !checked_->isInUse;
  if (report.isClean) reportedClean_ |= report.complete;
  return report;
}

}  // namespace dfs
