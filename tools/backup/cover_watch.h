#pragma once
// Tells whether, in a child's mount namespace, a path has led to the snapshot mount that covers it
// for the whole run (E10).
//
// That mount sits on a directory of the live file system. The kernel detaches it when a lookup of
// the path fails or finds another directory, and a rename on this machine moves it away. Either way
// the child would go on to read live data.
//
// Thread: main's, which runs the loop. Owner: the run; it outlives its promises.

#include "common/host/mounts.h"
#include "tools/backup/child.h"

namespace dfs {

class CoverWatch {
 public:
  CoverWatch(const MountLine& cover, std::string covered);  // Construct it before the child starts.
  KJ_DISALLOW_COPY(CoverWatch);

  void begin(ChildNamespace child) { child_ = kj::mv(child); }

  bool isIntact() const;
  // Returns whether the mount still covers the path. A local rename that was undone goes unnoticed
  // only if inotify has refused to watch the directory.
  Task<void> broken(Clock& clock) const;  // Resolves soon after isIntact() has become false.

  bool isReachable() const;
  // Looks the path up in the child's namespace, and returns whether it leads to the covering mount.
  // It does not if the live mount is dead, or hidden by another mount. Blocks on lookups in the
  // live mount.

 private:
  const MountLine cover_;
  const std::string covered_;
  kj::AutoCloseFd renames_;
  ChildNamespace child_;
};

}  // namespace dfs
