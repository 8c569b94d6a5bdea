#include "tools/gateway/traffic_history.h"

#include "common/status/cluster.h"

#include <utility>

namespace dfs::gateway {

bool TrafficHistory::Counters::follows(const Counters& earlier) const {
  return bytes >= earlier.bytes && requests >= earlier.requests && totalUs >= earlier.totalUs;
}

void TrafficHistory::Counters::addTo(page::Flow& flow, const Counters& earlier,
                                     uint64_t elapsedMs) const {
  flow.bytesPerSec += (bytes - earlier.bytes) * 1000 / elapsedMs;
  flow.requests += requests - earlier.requests;
  flow.totalUs += totalUs - earlier.totalUs;
}

bool TrafficHistory::Reading::follows(const Reading& earlier) const {
  return incarnation == earlier.incarnation && clockMs > earlier.clockMs &&
         clockMs - earlier.clockMs <= page::kTrafficGapSec * 1000 && read.follows(earlier.read) &&
         write.follows(earlier.write);
}

TrafficHistory::Readings TrafficHistory::readingsIn(const std::string& adminStatus) {
  auto counters = [](const status::TrafficCounters& of) {
    return Counters{of.bytes, of.requests, of.totalUs};
  };
  auto cluster = status::tryParse<status::Cluster>(adminStatus);
  if (!cluster) return {};
  Readings readings;
  for (auto& store : cluster->stores) {
    if (auto& traffic = store.traffic) {
      readings[store.id] = {traffic->incarnation, traffic->clockMs, counters(traffic->read),
                            counters(traffic->write)};
    }
  }
  return readings;
}

void TrafficHistory::add(const std::string& adminStatus, uint64_t nowMs) {
  auto before = std::exchange(last_, readingsIn(adminStatus));
  page::TrafficSample sample;
  bool measured = false;
  for (auto& [store, now] : last_) {
    if (!before.contains(store) || !now.follows(before.at(store))) continue;
    auto& earlier = before.at(store);
    now.read.addTo(sample.read, earlier.read, now.clockMs - earlier.clockMs);
    now.write.addTo(sample.write, earlier.write, now.clockMs - earlier.clockMs);
    measured = true;
  }
  if (measured) samples_.emplace_back(nowMs, sample);
  if (samples_.size() > page::kTrafficSpanSec / page::kTrafficStepSec) samples_.pop_front();
}

std::vector<page::TrafficSample> TrafficHistory::samples(uint64_t nowMs) const {
  std::vector<page::TrafficSample> recent;
  for (auto& [takenMs, sample] : samples_) {
    auto ageSec = (nowMs - takenMs) / 1000;
    if (ageSec <= page::kTrafficSpanSec) recent.push_back({ageSec, sample.read, sample.write});
  }
  return recent;
}

}  // namespace dfs::gateway
