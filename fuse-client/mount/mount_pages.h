#pragma once
// What a mount says over HTTP: /status with the numbers of `dfs stats`, and the same for Prometheus in /metrics.
//
// Thread: the loop's. Owner: serveMount().

#include "common/program/http.h"

namespace dfs {

class FuseOps;

HttpPages pagesOf(FuseOps& ops);

}  // namespace dfs
