#include "tools/files/spare_room.h"

#include "common/cluster/space_rule.h"
#include "tools/files/policies.h"

namespace dfs {
namespace {

constexpr uint64_t kSpaceReportedMs =
    4 * kBeatMs;                             // until the leader knows what a store has written
constexpr uint64_t kMeasuredForMs = 30'000;  // others write too

}  // namespace

uint64_t bytesBesideHistory(const PolicyOutlook& outlook) {
  return outlook.bytesFree - std::min(outlook.bytesFree, outlook.bytes / kBackgroundShare);
}

Task<bool> SpareRoom::reserve(StoragePolicy policy, uint64_t bytes) {
  auto askedMs = nowMs();
  auto alone = co_await measuring_.alone();
  auto& known = measured_[policy];
  auto fits = [&]() { return takenBytes_ + bytes * known.replicas <= known.limit; };
  bool isCurrent = known.replicas != 0 && nowMs() < known.atMs + kMeasuredForMs;
  if (!isCurrent || (!fits() && known.atMs <= askedMs)) {
    auto reported = writtenBytes_;
    if (reported != 0) co_await job_.remote().env().clock.sleep(kSpaceReportedMs);
    auto plan = co_await planPolicy(job_, root_, policy, top_);
    uint64_t replicas = std::max<uint8_t>(plan.after.replicas, 1);
    known = {replicas, reported + bytesBesideHistory(plan.after) * replicas, nowMs()};
  }
  if (!fits()) co_return false;
  takenBytes_ += bytes * known.replicas;
  co_return true;
}

void SpareRoom::settle(StoragePolicy policy, uint64_t reserved, uint64_t written) {
  auto replicas = measured_.at(policy).replicas;
  takenBytes_ -= std::min(takenBytes_, reserved * replicas);
  takenBytes_ += written * replicas;
  writtenBytes_ += written * replicas;
}

}  // namespace dfs
