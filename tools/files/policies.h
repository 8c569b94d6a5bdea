#pragma once
// What the subcommands of `dfs policy` share with each other, and with `dfs where`.
//
// Thread: the loop's. The job and the options outlive the promise.

#include "fuse-client/vfs/policies.h"
#include "tools/files/files.h"

namespace dfs {

std::string describePolicy(StoragePolicy policy);    // "3 replicas, class ssd"
std::string applyCommand(const Operand& directory);  // "`dfs policy apply DIR`"

void explainPolicyRefusal(const Operand& operand, Errno err);  // Throws unless `err` is OK.

Task<PolicyPlan> planPolicy(Job& job, InodeId directory, std::optional<StoragePolicy> policy,
                            Operand operand, std::optional<ColdRule> cold = {});
// Calls Policies::plan(), and throws with an explanation if that fails.

Task<void> askUser(Job& job, const FileOptions& options, std::string question);
// Throws (failed) unless the answer is yes. REQUIRES: options.confirm is set.

}  // namespace dfs
