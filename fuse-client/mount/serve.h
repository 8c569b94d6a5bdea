#pragma once
// The life of one mount in its process: mounted, served, and saved when it ends.
//
// Thread: main's; makes the loop and blocks until the end.

#include "fuse-client/mount/mount.h"
#include "fuse-client/process/background.h"

namespace dfs {

inline constexpr int kMountUsage = 1;  // as mount(8) has them
inline constexpr int kMountFailed = 32;

int serveMount(const MountOptions& wanted, Report report);
// The exit code. Says through `report` that the mount answers, or why there is none.

int serveInherited(const MountOptions& options, kj::Own<InheritedState>& state);
// The same after a remount or a crash. Drops the state once it has taken over; if it throws before, the mount
// is untouched.

int answerTakeoverCheck();  // the whole run with kCheckTakeover

}  // namespace dfs
