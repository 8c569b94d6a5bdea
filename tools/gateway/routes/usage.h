#pragma once
// The usage of directories and the room in their quotas.
//
// Thread: the loop's.
// Errors: thrown as a Refusal. The caller checks that the user may see the directory.
// The cluster enforces quotas; the checks here only refuse early, before data is sent or removed.

#include "fuse-client/vfs/quotas.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

page::TreeUsage treeUsageOf(const DirectoryUsage& usage);
Task<std::optional<page::TreeUsage>> usageOf(Call& call, InodeId directory);
// Disturbs no writer. Returns nothing if the directory is gone, or the cluster is still counting.

Task<std::optional<FsStat>> quotaOver(Call& call, InodeId directory);
// Returns nothing if no quota applies.

Task<bool> crossesQuota(Call& call, InodeId directory, InodeId other);

// These refuse with 507 if there is not enough room:
Task<void> checkRoom(Call& call, FsStat quota, Usage needed, Usage pending = {});
// `pending` is the usage that unfinished uploads will add.

Task<std::optional<Turn>> reserveRoom(Call& call, InodeId quota, Usage needed);
// Checks that an unfinished upload fits beside all others. No other upload can reserve the room
// while the returned lock is held. Returns nothing if there is no such quota.

Task<void> checkRoomForCopy(Call& call, HeldInode from, Spot to);

}  // namespace dfs::gateway
