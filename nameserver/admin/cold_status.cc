#include "nameserver/admin/cold_status.h"

#include "common/text/name_text.h"

namespace dfs {
namespace {

constexpr size_t kPolicyLabelBytesMax = 256;

void addColdStates(const char* name, const char* help, const ColdCounts& counts,
                   const std::string& labels, MetricsWriter& out) {
  for (auto [state, bytes] : {std::pair{"cold", counts.coldBytes},
                              {"waiting", counts.waitingBytes},
                              {"returning", counts.returningBytes},
                              {"recent", counts.recentBytes},
                              {"open", counts.openBytes},
                              {"skipped", counts.skippedBytes}})
    out.gauge(name, help, static_cast<double>(bytes),
              labels + MetricsWriter::label("state", state));
}

}  // namespace

std::optional<status::Cold> describeCold(const PolicyReport& policy) {
  if (!policy.cold && policy.coldProgress.counts == ColdCounts()) return std::nullopt;
  return status::Cold{coldName(policy.cold.code), policy.cold.afterSec, policy.coldProgress};
}

std::optional<status::Stripes> describeStripes(const StripeCounts& counts) {
  if (counts.stripes == 0 && counts.fragmentBytes == 0) return std::nullopt;
  return status::Stripes{counts.stripes,    counts.degraded,     counts.unavailable,
                         counts.lostBlocks, counts.badFragments, counts.fragmentBytes};
}

void addColdMetrics(const PolicySummary& summary, MetricsWriter& out) {
  if (!summary.cold) return;
  addColdStates("dfs_nameserver_cold_bytes", "Data of live files that cold rules concern",
                summary.cold->counts, "", out);
  out.gauge("dfs_nameserver_cold_saved_bytes", "Disk space that it saves, compared with replicas",
            static_cast<double>(summary.cold->counts.savedBytes));
  out.gauge("dfs_nameserver_cold_stalled", "1 while something holds up conversions",
            summary.cold->obstacle.empty() ? 0 : 1);
  std::map<std::string, ColdCounts> byLabel;
  for (auto& one : summary.policies) {
    if (describeCold(one))
      byLabel[MetricsWriter::label("path", shown(one.path.substr(0, kPolicyLabelBytesMax)))] +=
          one.coldProgress.counts;
  }
  for (auto& [label, counts] : byLabel)
    addColdStates("dfs_nameserver_policy_cold_bytes",
                  "Data under one policy that cold rules concern", counts, label + ",", out);
  for (auto& [label, counts] : byLabel) {
    out.gauge("dfs_nameserver_policy_cold_saved_bytes", "Disk space that it saves",
              static_cast<double>(counts.savedBytes), label);
  }
}

void addStripeMetrics(const StripeCounts& counts, MetricsWriter& out) {
  if (!describeStripes(counts)) return;
  auto gauge = [&out](const char* name, const char* help, uint64_t value) {
    out.gauge(name, help, static_cast<double>(value));
  };
  gauge("dfs_nameserver_stripes", "Sets of stores that hold cold blocks", counts.stripes);
  gauge("dfs_nameserver_stripes_degraded", "Stripes that lack fragments", counts.degraded);
  gauge("dfs_nameserver_stripes_unavailable", "Stripes that cannot be read", counts.unavailable);
  gauge("dfs_nameserver_cold_blocks_lost", "Cold blocks that cannot be decoded", counts.lostBlocks);
  gauge("dfs_nameserver_fragments_bad", "Fragments that fail their checksums", counts.badFragments);
  gauge("dfs_nameserver_fragment_bytes", "Disk space that fragments take", counts.fragmentBytes);
}

}  // namespace dfs
