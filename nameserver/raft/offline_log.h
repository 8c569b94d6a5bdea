#pragma once
// What is done to a name server's log while no replicator has it open.
//
// Thread: the loop's. Each throws a sentence if the log is missing or damaged, or the disk fails.

#include "nameserver/raft/raft_replicator.h"

namespace dfs {

Task<void> createLog(Env& env, ReplicatorOptions options);
// An empty log of a group of one (N1). Throws a sentence if there is, or was begun, a log already.

Task<void> applyWholeLog(Env& env, Applier& applier, ReplicatorOptions options);
// Also the entries of which this member does not know whether they were committed. Writes nothing to the log.

Task<void> forceGroupOfOne(Env& env, uint64_t appliedIndex, ReplicatorOptions options,
                           schema::Command::Reader command);
// Appends `command`, and then a configuration with this member alone and a new group id. The next start commits the whole log.
// A crash leaves the member in its old group, in a term of which it has told nobody.

}  // namespace dfs
