#include "nameserver/session/quotas/quota_survey.h"

#include "nameserver/meta/walk_budget.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kSurveyRestMs = 5'000, kSurveyRestPerStepMs = 250;  // between scans
constexpr uint64_t kQuotaNearlyFullShare = 20;                         // of a limit that is left

bool isNearlyFull(const meta::Quota& quota) {
  auto room = quota.room();
  return room.bytes <= quota.limit.bytes / kQuotaNearlyFullShare ||
         room.inodes <= quota.limit.inodes / kQuotaNearlyFullShare;
}

double usedShare(const meta::Quota& quota) {
  auto share = [](uint64_t used, uint64_t limit) {
    return limit == 0 ? 0 : static_cast<double>(used) / static_cast<double>(limit);
  };
  auto most = std::max(share(quota.used.bytes, quota.limit.bytes),
                       share(quota.used.inodes, quota.limit.inodes));
  return isNearlyFull(quota) ? std::max(most, 1.0) : most;
}

}  // namespace

QuotaSummary QuotaSurvey::summary() {
  auto store = queries_.store();
  auto& scan = latest();
  return {scan.count, scan.full, meta::usageState(store)};
}

std::vector<QuotaReport> QuotaSurvey::fullest() {
  auto store = queries_.store();
  meta::WalkBudget budget;
  std::vector<QuotaReport> all;
  for (auto& quota : latest().fullest) {
    if (budget.isSpent() && budget.depthOf(store, quota.directory) > meta::WalkBudget::kFreeDepth)
      continue;
    budget.spend(store, quota.directory);
    auto paths = queries_.paths(quota.directory);
    if (paths.ok() && !paths->empty())
      all.push_back({paths->front(), quota.used, quota.limit, isNearlyFull(quota)});
  }
  return all;
}

bool QuotaSurvey::scanSome() {
  if (running_.steps != 0 || clock_.bootMs() >= nextScanMs_) step();
  return running_.steps != 0;
}

const QuotaSurvey::Scan& QuotaSurvey::latest() {
  if (finished_.steps <= 1) step();
  return finished_.steps == 0 ? running_ : finished_;
}

void QuotaSurvey::step() {
  auto store = queries_.store();
  auto directories = meta::directoriesWithLimits(store, running_.last, kQuotasPerStep);
  auto& kept = running_.fullest;
  ++running_.steps;
  for (auto directory : directories) {
    running_.last = directory;
    auto quota = meta::quotaOn(store, directory);
    if (!quota) continue;
    running_.count += 1;
    running_.full += isNearlyFull(*quota);
    kept.push_back(*quota);
  }
  std::stable_sort(kept.begin(), kept.end(),
                   [](auto& a, auto& b) { return usedShare(a) > usedShare(b); });
  kept.resize(std::min(kept.size(), kFullestMax));
  if (directories.size() == kQuotasPerStep) return;
  finished_ = std::exchange(running_, {});
  nextScanMs_ = clock_.bootMs() + kSurveyRestMs + finished_.steps * kSurveyRestPerStepMs;
}

}  // namespace dfs
