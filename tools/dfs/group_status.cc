#include "tools/dfs/group_status.h"

#include "common/program/command_failure.h"

namespace dfs {

void requireLeader(const status::Cluster& status) {
  if (status.fromLeader()) return;
  auto& issues = status.health.issues;
  auto why = issues.empty() ? "the name servers have no leader" : issues[0].what;
  failCommand(kExitUnreachable, why + "; `dfs status` says more");
}

}  // namespace dfs
