#pragma once
// Counts the quotas and finds the fullest, for the status and the metrics.
//
// Thread: the loop's. Owner: QuotaService, for one term.
// The figures are current if one step can read all quotas. Otherwise they are those of the last
// complete scan, and before the first, of the part that has been read.

#include "common/base/env.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/quotas/quota.h"

namespace dfs {

struct QuotaSummary {
  uint64_t count = 0;
  uint64_t full = 0;  // 95 % or more of a limit is used
  meta::UsageState usage = meta::UsageState::OFF;
};

struct QuotaReport {
  std::string path;
  Usage used, limit;
  bool full = false;  // as in QuotaSummary
};

class QuotaSurvey {
 public:
  static constexpr size_t kQuotasPerStep = 1024, kFullestMax = 500;

  QuotaSurvey(Clock& clock, Queries& queries) : clock_(clock), queries_(queries) {}
  KJ_DISALLOW_COPY(QuotaSurvey);

  QuotaSummary summary();
  std::vector<QuotaReport> fullest();
  // By the share of a limit that is used. Very deep ones are left out beyond a WalkBudget (L8).
  bool scanSome();  // in the background; true: there is more to do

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
