#pragma once
// The usage of directories and the room in their quotas.
//
// Thread: the loop's. Errors: refusals. The caller checks that the user may see the directory.
// The cluster enforces quotas; the checks here only refuse early, before data is sent or removed.

#include "fuse-client/vfs/quotas.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

page::TreeUsage treeUsageOf(const DirectoryUsage& usage);
Task<std::optional<page::TreeUsage>> usageOf(Call& call, InodeId directory);
// Disturbs no writer. Nothing: it is gone, or the cluster is still counting.

Task<std::optional<FsStat>> quotaOver(Call& call, InodeId directory);  // nothing: none applies
Task<bool> crossesQuota(Call& call, InodeId directory, InodeId other);

// These refuse with 507.
Task<void> checkRoom(Call& call, FsStat quota, Usage needed, Usage pending = {});
// pending: what unfinished uploads will add.
Task<std::optional<Turn>> reserveRoom(Call& call, InodeId quota, Usage needed);
// For an unfinished upload, beside all others. The room stays while the turn is held. Nothing: there is no such quota.
Task<void> checkRoomForCopy(Call& call, HeldInode from, Spot to);

}  // namespace dfs::gateway
