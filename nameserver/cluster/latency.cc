#include "nameserver/cluster/latency.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kLatencyWindowMs = 5'000;
constexpr size_t kHeartbeatsMin = 5;  // kept even if they are older
constexpr size_t kHeartbeatsMax = 2 * kLatencyWindowMs / kBeatMs;
constexpr size_t kDiskProbesMin = 3;  // to call a disk slow

using Estimates = std::map<NodeId, LatencySamples::Estimate>;

Latency latencyAmong(const Estimates& all, NodeId node) {
  auto own = all.find(node);
  if (own == all.end()) return {};
  if (own->second.lowMs <= kSlowMs || all.size() == 1) return {own->second.typicalMs};
  std::vector<LatencySamples::Estimate> others;
  for (auto& [id, estimate] : all) {
    if (id != node) others.push_back(estimate);
  }
  auto median = others.begin() + others.size() / 2;
  std::nth_element(others.begin(), median, others.end(),
                   [](auto& a, auto& b) { return a.highMs < b.highMs; });
  return {own->second.typicalMs, median->typicalMs,
          own->second.lowMs > kSlowFactor * median->highMs};
}

}  // namespace

void LatencySamples::noteHeartbeat(uint64_t nowMs, uint64_t incarnation) {
  bool wasOut = !heartbeatsMs_.empty() && nowMs - heartbeatsMs_.back() >= kNodeSilentMs;
  if (wasOut || incarnation != incarnation_) *this = {};
  incarnation_ = incarnation;
  heartbeatsMs_.push_back(nowMs);
  while (heartbeatsMs_.size() > kHeartbeatsMax ||
         (heartbeatsMs_.size() > kHeartbeatsMin && nowMs - heartbeatsMs_[0] > kLatencyWindowMs)) {
    heartbeatsMs_.pop_front();
  }
}

void LatencySamples::noteDiskProbes(std::vector<uint32_t> us) {
  std::sort(us.begin(), us.end());
  diskProbesUs_ = kj::mv(us);
}

std::optional<LatencySamples::Estimate> LatencySamples::response() const {
  if (heartbeatsMs_.size() < kHeartbeatsMin) return std::nullopt;
  double sum = 0, worst = 0;
  for (size_t i = 1; i < heartbeatsMs_.size(); ++i) {
    // A store pauses for kBeatMs between the answer to one heartbeat and the next.
    auto late =
        std::max(0.0, static_cast<double>(heartbeatsMs_[i] - heartbeatsMs_[i - 1]) - kBeatMs);
    sum += late;
    worst = std::max(worst, late);
  }
  auto count = static_cast<double>(heartbeatsMs_.size() - 1);
  return Estimate{(sum - worst) / (count - 1), sum / count, sum / count};
}

std::optional<LatencySamples::Estimate> LatencySamples::disk() const {
  auto& us = diskProbesUs_;
  if (us.empty()) return std::nullopt;
  auto median = us[us.size() / 2];
  return Estimate{us.size() < kDiskProbesMin ? 0 : us.front() / 1e3, median / 1e3, us.back() / 1e3};
}

std::map<NodeId, StoreLatency> compareLatencies(const std::map<NodeId, LatencySamples>& stores) {
  Estimates responses, disks;
  for (auto& [id, samples] : stores) {
    if (auto estimate = samples.response()) responses[id] = *estimate;
    if (auto estimate = samples.disk()) disks[id] = *estimate;
  }
  std::map<NodeId, StoreLatency> all;
  for (auto& [id, samples] : stores)
    all[id] = {latencyAmong(responses, id), latencyAmong(disks, id)};
  return all;
}

}  // namespace dfs
