#pragma once
// A pod's fsGroup. The driver applies it, since the kubelet would by default change every file of a
// shared volume at each start of a pod.
//
// Thread: any but the loop's; it blocks. Errors: as in status.h.

#include <sys/types.h>

#include <string>

namespace dfs::csi {

void shareWithGroup(const std::string& root, gid_t group);
// Gives the tree to the group, lets the group read and write, and makes directories set-group-id.
// Does nothing if `root` already has this group and these permissions. `root` is changed last, so a
// repeated call finishes an interrupted one.
// Follows no symbolic link, because pods may change the tree meanwhile. Skips immutable files, and
// entries that are nested more than 512 levels deep.

}  // namespace dfs::csi
