// The model workload's storage policies. They change between two operations, so every X_DEV is exact.

#include "tests/sim/model_workload.h"
#include "tests/sim/policy_admin.h"

namespace dfs {

Task<void> ModelWorkload::changePolicy(uint32_t client) {
  auto& c = cluster_.client(client);
  auto path = directory();
  // Near the top it covers more files.
  if (random_.chance(50)) path.resize(random_.below(path.size() + 1));
  now_ = c.machine + " set the policy of " + text(path);
  auto top = co_await walk(&c, path);
  if (!expect(now_, top, Errno::OK)) co_return;
  auto change = co_await c.call<PolicyAdmin::Change>(admin_->changePolicy(*c.vfs, top->ino));
  if (change.isMade) nodeAt(path)->policy = change.policy;
  for (auto& h : handles_) {
    // A file without a name keeps its policy, and then counts as one that was there before (J4).
    if (change.isMade && h.node->unnamed) admin_->oracle().excuse(h.ino);
  }
  co_await comparePolicy(client, directory());
}

Task<void> ModelWorkload::comparePolicy(uint32_t client, std::vector<std::string> path) {
  auto& c = cluster_.client(client);
  now_ = c.machine + " policy of " + text(path);
  auto top = co_await walk(&c, path);
  if (!expect(now_, top, Errno::OK)) co_return;
  auto told = co_await c.call(c.vfs->policies().nearest(top->ino));
  auto& node = *nodeAt(path);
  if (!expect(now_, told, Errno::OK)) co_return;
  if (told->policy != Model::policyOf(node) ||
      (told->directory == top->ino) != node.policy.has_value())
    journal_.fail(now_ + " is " + policyLabel(told->policy) + " of ino " +
                  std::to_string(told->directory.value));
}

}  // namespace dfs
