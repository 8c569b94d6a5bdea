#pragma once
// Tells whether a child's path has led to the mount that covers it all along (E10).
//
// That mount sits on a directory of the live file system. The kernel detaches it when a lookup of
// the path fails or finds another directory, and a rename on this machine moves it away. Either way
// the child would go on to read live data.
//
// Thread: main's, which runs the loop. Owner: the run; it outlives its promises.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/host/mounts.h"

#include <kj/io.h>

namespace dfs {

class CoverWatch {
 public:
  CoverWatch(const MountLine& cover, std::string covered);  // before the child is started
  KJ_DISALLOW_COPY(CoverWatch);

  void begin(kj::AutoCloseFd mountTable);
  // The child's. It keeps the namespace and its mounts alive, also once the child has ended.

  bool isIntact() const;
  // A local rename that was undone is missed only where inotify refuses to watch the directory.
  Task<void> broken(Clock& clock) const;  // resolves soon after isIntact() has become false

 private:
  const MountLine cover_;
  const std::string covered_;
  kj::AutoCloseFd renames_, mountTable_;
};

}  // namespace dfs
