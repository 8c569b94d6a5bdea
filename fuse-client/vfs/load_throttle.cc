#include "fuse-client/vfs/load_throttle.h"

#include <algorithm>

namespace dfs {
namespace {

void forLimitedBuckets(auto& buckets, uint32_t uid, const LoadCounts& counts, auto visit) {
  auto visitShare = [&](uint32_t share) {
    auto found = buckets.find(share);
    if (found == buckets.end()) return;
    auto amounts = asRates(counts);
    for (size_t i = 0; i < amounts.size(); ++i) {
      if (amounts[i] > 0 && found->second[i].perSec > 0) visit(found->second[i], amounts[i]);
    }
  };
  visitShare(kMachineShare);
  if (uid != kMachineShare) visitShare(uid);
}

}  // namespace

double LoadThrottle::Bucket::debtAt(kj::TimePoint now) const {
  auto seconds = static_cast<double>((now - since) / kj::NANOSECONDS) / 1e9;
  return std::max(debt - perSec * seconds, -perSec * kBurstMs / 1000);
}

void LoadThrottle::Bucket::advance(kj::TimePoint now) {
  debt = debtAt(now);
  since = now;
}

void LoadThrottle::Bucket::add(double amount) {
  amount = std::min(amount, perSec * kDebtMsMax / 1000 - debt);
  debt += amount;
  unreported += amount;
}

void LoadThrottle::setShares(const LoadShares& shares) {
  std::erase_if(buckets_, [&shares](auto& one) { return !shares.contains(one.first); });
  for (auto& [uid, rates] : shares) {
    for (size_t i = 0; i < rates.size(); ++i) {
      auto& bucket = buckets_[uid][i];
      bucket.advance(timer_.now());
      bucket.perSec = rates[i];
      bucket.add(0);  // the invariant, at the new rate
    }
  }
}

void LoadThrottle::charge(uint32_t uid, const LoadCounts& counts) {
  forLimitedBuckets(buckets_, uid, counts, [this](Bucket& bucket, double amount) {
    bucket.advance(timer_.now());
    bucket.add(amount);
  });
}

LoadShares LoadThrottle::takeUsed(uint64_t windowMs) {
  LoadShares used;
  for (auto& [uid, buckets] : buckets_) {
    for (size_t i = 0; i < buckets.size(); ++i) {
      auto unpaid = std::max(buckets[i].debtAt(timer_.now()), 0.0);
      auto paid = buckets[i].unreported - unpaid;
      buckets[i].unreported = unpaid;
      if (paid > 0) used[uid][i] = paid * 1000 / static_cast<double>(windowMs);
    }
  }
  return used;
}

bool LoadThrottle::limits(uint32_t uid, const LoadCounts& kinds) const {
  bool found = false;
  forLimitedBuckets(buckets_, uid, kinds, [&found](const Bucket&, double) { found = true; });
  return found;
}

uint64_t LoadThrottle::waitMs(uint32_t uid, const LoadCounts& kinds) const {
  double ms = 0;
  forLimitedBuckets(buckets_, uid, kinds, [&](const Bucket& bucket, double) {
    ms = std::max(ms, bucket.debtAt(timer_.now()) * 1000 / bucket.perSec);
  });
  return static_cast<uint64_t>(ms);
}

}  // namespace dfs
