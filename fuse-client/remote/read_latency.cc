#include "fuse-client/remote/read_latency.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr double kSlowReadMs = 10;  // below this, spreading the load matters more
constexpr double kSlowReadFactor = 4;
constexpr double kNewSampleWeight = 0.125;
constexpr uint64_t kReadProbeMs = 500;
constexpr uint64_t kReadMeanValidMs = 60'000;

}  // namespace

double ReadLatency::meanMs(NodeId node, uint64_t nowMs) const {
  auto found = stores_.find(node);
  return found == stores_.end() || nowMs >= found->second.validUntilMs ? 0 : found->second.meanMs;
}

void ReadLatency::record(NodeId node, uint64_t beganMs, uint64_t nowMs) {
  auto before = meanMs(node, nowMs);
  auto& store = stores_[node];
  store.meanMs = before + kNewSampleWeight * (static_cast<double>(nowMs - beganMs) - before);
  store.validUntilMs = nowMs + kReadMeanValidMs;
  store.nextProbeMs = nowMs + kReadProbeMs;
}

kj::Maybe<NodeId> ReadLatency::demoteSlow(std::vector<NodeId>& replicas, uint64_t nowMs) {
  if (replicas.size() < 2) return nullptr;
  auto fastest = meanMs(replicas[0], nowMs);
  for (auto node : replicas) fastest = std::min(fastest, meanMs(node, nowMs));
  auto limit = std::max(kSlowReadMs, kSlowReadFactor * fastest);
  auto isFast = [&](NodeId node) { return meanMs(node, nowMs) <= limit; };
  for (auto slow = std::stable_partition(replicas.begin(), replicas.end(), isFast);
       slow != replicas.end(); ++slow) {
    auto& store = stores_.at(*slow);
    if (nowMs < store.nextProbeMs) continue;
    store.nextProbeMs = nowMs + kReadProbeMs;
    return *slow;
  }
  return nullptr;
}

}  // namespace dfs
