#include "tools/dfs/group_status.h"

#include "common/program/command_failure.h"

namespace dfs {

void requireGroup(const status::Cluster& status) {
  if (!status.group)
    failCommand(kExitFailed, "this name server is too old for that: upgrade and restart it");
}

void requireLeader(const status::Cluster& status) {
  if (status.fromLeader()) return;
  auto& issues = status.health.issues;
  auto why = issues.empty() ? "the name servers have no leader" : issues[0].what;
  failCommand(kExitUnreachable, why + "; `dfs status` says more");
}

status::Cluster groupStatus(ClusterClient& cluster) {
  auto status = cluster.status();
  requireGroup(status);
  return status;
}

}  // namespace dfs
