#pragma once
// A pod's fsGroup. The driver applies it, since the kubelet would by default change every file of a
// shared volume at each start of a pod.
//
// Thread: any but the loop's; it blocks. Errors: as in status.h.

#include <sys/types.h>

#include <string>

namespace dfs::csi {

void shareWithGroup(const std::string& root, gid_t group);
// Unless `root` is so already, gives the tree to the group, lets that read and write, and makes
// directories set-group-id. The root comes last, so a repeated call finishes an interrupted one.
// Pods may change the tree meanwhile: no symbolic link is followed. Leaves out immutable files, and
// what is nested more than 512 levels deep.

}  // namespace dfs::csi
