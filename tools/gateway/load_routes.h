#pragma once
// The routes /.dfs/load, /.dfs/limits and /.dfs/locks, which need an administrator's token.
//
// Thread: the loop's. The arguments outlive the promise. Errors: thrown as a Refusal.
// REQUIRES: a POST is not from an identity that may only read.

#include "tools/gateway/cluster_watch.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

bool isLoadRoute(const Names& names);
Task<Response> answerLoadRoute(Call& call, ClusterWatch& cluster);

}  // namespace dfs::gateway
