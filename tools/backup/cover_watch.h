#pragma once
// Tells whether a child's path has led to the mount that covers it all along (E10).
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
  CoverWatch(const MountLine& cover, std::string covered);  // before the child is started
  KJ_DISALLOW_COPY(CoverWatch);

  void begin(ChildNamespace child) { child_ = kj::mv(child); }

  bool isIntact() const;
  // A local rename that was undone is missed only where inotify refuses to watch the directory.
  Task<void> broken(Clock& clock) const;  // resolves soon after isIntact() has become false

  bool isReachable() const;
  // False also if the live mount is dead, or hidden by another. It blocks for lookups in that mount.

 private:
  const MountLine cover_;
  const std::string covered_;
  kj::AutoCloseFd renames_;
  ChildNamespace child_;
};

}  // namespace dfs
