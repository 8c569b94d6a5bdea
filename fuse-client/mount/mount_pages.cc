#include "fuse-client/mount/mount_pages.h"

#include "common/program/metrics.h"
#include "fuse-client/fuse/ops.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

using Json = nlohmann::json;

std::string metricsOf(const Json& all) {
  MetricsWriter out;
  auto& names = all.at("client").at("name");
  auto& stores = all.at("client").at("stores");
  auto& waiting = all.at("waiting");
  out.gauge("dfs_mount_attached", "1 while the name server is reachable",
            names.at("attached").get<bool>() ? 1 : 0);
  for (auto& [kind, count] : all.at("requests").items()) {
    if (kind == "all") continue;
    out.counter("dfs_mount_requests_total", "Requests from the kernel", count,
                MetricsWriter::label("request", kind));
  }
  out.counter("dfs_mount_from_memory_total", "Requests answered from the metadata cache",
              names.at("fromMemory"));
  out.counter("dfs_mount_ahead_total",
              "Metadata changes acknowledged before they reached the name server",
              names.at("ahead"));
  out.counter("dfs_mount_calls_total", "Calls to servers", names.at("calls"), MetricsWriter::label("to", "names"));
  out.counter("dfs_mount_calls_total", "Calls to servers", stores.at("calls"), MetricsWriter::label("to", "stores"));
  out.counter("dfs_mount_read_bytes_total", "Bytes read from stores", stores.at("bytesRead"));
  out.counter("dfs_mount_written_bytes_total", "Bytes written to stores", stores.at("bytesWritten"));
  out.gauge("dfs_mount_waiting", "Requests in progress", static_cast<double>(waiting.size()));
  double longest = waiting.empty() ? 0 : waiting.front().at("ms").get<double>();
  out.gauge("dfs_mount_waiting_seconds", "Age of the oldest request in progress", longest / 1000);
  return out.finish();
}

}  // namespace

HttpPages pagesOf(FuseOps& ops) {
  return pagesOf(StatusPages{[&ops]() { return ops.statistics(); },
                             [&ops]() -> bool { return Json::parse(ops.statistics()).at("client").at("name").at("attached"); },
                             [&ops]() { return metricsOf(Json::parse(ops.statistics())); }});
}

}  // namespace dfs
