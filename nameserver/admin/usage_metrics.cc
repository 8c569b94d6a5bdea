#include "nameserver/admin/usage_metrics.h"

#include "common/text/name_text.h"

#include <map>

namespace dfs {

void addLoadMetrics(const LoadTotals& totals, MetricsWriter& out) {
  // By label: two names may be shown alike, and a series must not come twice.
  std::map<std::string, uint64_t> calls;
  std::map<std::string, LoadCounts> users;
  for (auto& [name, machine] : totals.machines()) {
    auto label = MetricsWriter::label("machine", shown(name));
    calls[label] += machine.calls;
    for (auto& [uid, counts] : machine.users) {
      auto user = uid == kUnknownUid ? "other" : std::to_string(uid);
      users[label + "," + MetricsWriter::label("uid", user)] += counts;
    }
  }
  for (auto& [labels, count] : calls)
    out.counter("dfs_nameserver_client_calls_total", "Calls from the machine", count, labels);
  auto perUser = [&](const char* name, const char* help, uint64_t LoadCounts::*member) {
    for (auto& [labels, counts] : users) out.counter(name, help, counts.*member, labels);
  };
  perUser("dfs_nameserver_client_operations_total", "Metadata operations of the user's programs",
          &LoadCounts::operations);
  perUser("dfs_nameserver_client_read_bytes_total", "Bytes that they have read",
          &LoadCounts::bytesRead);
  perUser("dfs_nameserver_client_written_bytes_total", "Bytes that they have written",
          &LoadCounts::bytesWritten);
}

void addQuotaMetrics(Sessions& sessions, MetricsWriter& out) {
  constexpr size_t kPathBytesShown = 512;
  std::map<std::string, QuotaReport> quotas;  // by label
  for (auto& quota : sessions.fullestQuotas())
    quotas.emplace(MetricsWriter::label("path", shown(quota.path.substr(0, kPathBytesShown))),
                   quota);
  auto perQuota = [&](const char* name, const char* help, auto valueOf) {
    for (auto& [labels, quota] : quotas) {
      std::optional<uint64_t> value = valueOf(quota);
      if (value) out.gauge(name, help, static_cast<double>(*value), labels);
    }
  };
  auto ifSet = [](uint64_t limit) { return limit == 0 ? std::nullopt : std::optional(limit); };
  perQuota("dfs_nameserver_quota_bytes", "Bytes used under the quota",
           [](auto& quota) { return quota.used.bytes; });
  perQuota("dfs_nameserver_quota_limit_bytes", "Its limit on bytes, if it has one",
           [&](auto& quota) { return ifSet(quota.limit.bytes); });
  perQuota("dfs_nameserver_quota_inodes", "Inodes used under the quota",
           [](auto& quota) { return quota.used.inodes; });
  perQuota("dfs_nameserver_quota_limit_inodes", "Its limit on inodes, if it has one",
           [&](auto& quota) { return ifSet(quota.limit.inodes); });
  perQuota("dfs_nameserver_quota_full", "1 while 95 % or more of a limit is used",
           [](auto& quota) { return uint64_t{quota.full}; });
}

}  // namespace dfs
