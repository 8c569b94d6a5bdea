#pragma once
// A mount's HTTP pages: /status has the numbers of `dfs stats`, and /metrics has the same for
// Prometheus.
//
// Thread: the loop's. Owner: serveMount().

#include "common/program/http.h"

namespace dfs {

class FuseOps;

HttpPages pagesOf(FuseOps& ops);

}  // namespace dfs
