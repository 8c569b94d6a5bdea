#pragma once
// Operations on a name server's log while no replicator has it open.
//
// Thread: the loop's. Each function throws an error message if the log is missing or damaged, or if
// the disk fails.

#include "nameserver/raft/raft_replicator.h"

namespace dfs {

Task<void> createLog(Env& env, ReplicatorOptions options);
// Creates the empty log of a group with one member (N1). Throws an error message if a log already
// exists, even a partly created one.

Task<void> applyWholeLog(Env& env, Applier& applier, ReplicatorOptions options);
// Applies all entries, including those that this member does not know to be committed. Writes
// nothing to the log.

Task<void> forceGroupOfOne(Env& env, uint64_t appliedIndex, ReplicatorOptions options,
                           schema::Command::Reader command);
// Appends `command`, and then a configuration with this member alone and a new group id. The next
// start commits the whole log. A crash leaves the member in its old group, in a term of which it
// has told nobody.

}  // namespace dfs
