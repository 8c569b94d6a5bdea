#pragma once
// Counts the quotas and finds the fullest, for the status and the metrics.
//
// Thread: the loop's. Owner: QuotaService, for one term.
// The figures are current if one step can read all quotas. Otherwise they are those of the last
// complete scan or, until the first scan is complete, of the part that has been read.

#include "common/base/env.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/quotas/quota.h"

namespace dfs {

struct QuotaSummary {
  uint64_t count = 0;
  uint64_t full = 0;  // The number of quotas that have used 95 % or more of a limit.
  meta::UsageState usage = meta::UsageState::OFF;
};

struct QuotaReport {
  std::string path;
  Usage used, limit;
  bool full = false;  // 95 % or more of a limit is used.
};

class QuotaSurvey {
 public:
  static constexpr size_t kQuotasPerStep = 1024, kFullestMax = 500;

  QuotaSurvey(Clock& clock, Queries& queries) : clock_(clock), queries_(queries) {}
  KJ_DISALLOW_COPY(QuotaSurvey);

  QuotaSummary summary();
  std::vector<QuotaReport> fullest();
  // Ordered by the share of a limit that is used. Once a WalkBudget is spent, quotas on very deep
  // directories are left out (L8).
  bool scanSome();  // Does one step of the background scan. Returns true if there is more to do.

 private:
  struct Scan {
    uint64_t steps = 0, count = 0, full = 0;
    InodeId last;
    std::vector<meta::Quota> fullest;
  };
  const Scan& latest();
  void step();

  Clock& clock_;
  Queries& queries_;
  Scan running_, finished_;
  uint64_t nextScanMs_ = 0;
};

}  // namespace dfs
