#include "fuse-client/mount/mount_pages.h"

#include "common/program/metrics.h"
#include "fuse-client/fuse/ops.h"

namespace dfs {
namespace {

std::string metricsOf(const status::Mount& all) {
  MetricsWriter out;
  auto& names = all.client.metadata;
  auto& stores = all.client.stores;
  auto& waiting = all.waiting;
  out.gauge("dfs_mount_attached", "1 while the name server is reachable", names.attached ? 1 : 0);
  for (auto& [kind, count] : all.requests) {
    if (kind == status::kAllRequests) continue;
    out.counter("dfs_mount_requests_total", "Requests from the kernel", count,
                MetricsWriter::label("request", kind));
  }
  out.counter("dfs_mount_from_memory_total", "Requests answered from the metadata cache",
              names.fromMemory);
  out.counter("dfs_mount_ahead_total",
              "Metadata changes acknowledged before they reached the name server", names.ahead);
  out.counter("dfs_mount_calls_total", "Calls to servers", names.calls,
              MetricsWriter::label("to", "names"));
  out.counter("dfs_mount_calls_total", "Calls to servers", stores.calls,
              MetricsWriter::label("to", "stores"));
  out.counter("dfs_mount_read_bytes_total", "Bytes read from stores", stores.bytesRead);
  out.counter("dfs_mount_written_bytes_total", "Bytes written to stores", stores.bytesWritten);
  if (const auto& cache = all.client.cache) {
    out.gauge("dfs_mount_cache_bytes", "Bytes in the disk cache",
              static_cast<double>(cache->bytes));
    out.gauge("dfs_mount_cache_limit_bytes", "Size limit of the disk cache",
              static_cast<double>(cache->bytesMax));
    out.gauge("dfs_mount_cache_working", "0 while the disk cache fails or is too slow",
              cache->trouble.empty() ? 1 : 0);
    out.counter("dfs_mount_cache_hit_bytes_total", "Bytes read from the disk cache",
                cache->hitBytes);
    out.counter("dfs_mount_cache_miss_bytes_total", "Bytes that the disk cache did not have",
                cache->missBytes);
    out.counter("dfs_mount_cache_evicted_bytes_total", "Bytes evicted from the disk cache",
                cache->evictedBytes);
  }
  out.counter("dfs_mount_recoveries_total", "Crashes that the mount has survived",
              all.client.recoveries);
  out.gauge("dfs_mount_waiting", "Requests in progress", static_cast<double>(waiting.size()));
  double longest = waiting.empty() || waiting.front().limited ? 0 : waiting.front().ms;
  out.gauge("dfs_mount_waiting_seconds", "Age of the oldest request in progress", longest / 1000);
  return out.finish();
}

}  // namespace

HttpPages pagesOf(FuseOps& ops) {
  return pagesOf(StatusPages{[&ops]() { return toJson(ops.statistics()); },
                             [&ops]() -> bool { return ops.statistics().client.metadata.attached; },
                             [&ops]() { return metricsOf(ops.statistics()); }});
}

}  // namespace dfs
