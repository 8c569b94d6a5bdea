#pragma once
// The worker's side of `-o recover`. It gives the supervisor what a successor needs, and in that
// successor turns it into a MountState (U5, U6).
//
// Thread: the loop's. Owner: Mount; it outlives the Vfs and the channel.

#include "fuse-client/fuse/caller.h"
#include "fuse-client/fuse/channel.h"
#include "fuse-client/mount/mount_options.h"
#include "fuse-client/process/succession.h"
#include "fuse-client/process/supervisor.h"
#include "fuse-client/vfs/crash_state.h"

namespace dfs {

class CrashRecovery {
 public:
  CrashRecovery(kj::UnixEventPort& port, kj::AutoCloseFd supervisor, kj::AutoCloseFd journal);
  // `journal` is the JournalMemory of a crashed predecessor, if there is one.
  KJ_DISALLOW_COPY(CrashRecovery);

  int supervisor() const { return supervisor_; }
  Recorder recorder() { return Recorder(table_); }
  RequestLog& requests() { return requests_; }

  void arm(const MountOptions& options, const FuseChannel& channel, InodeId root, int guardPage,
           int storeSources, const Libraries& libraries);
  // After this call a crash is recovered from this process's records instead of its predecessor's.
  // REQUIRES: no request but INIT has been answered, and no saved session has been continued yet.
  void disarm();  // Call this when the mount ends.

  // Call the next two one at a time, in this order.
  Task<void> serveBesideCrashed(FuseChannel& channel, CallerStatus& callers);
  // Refuses the requests by which killed threads could change anything, until the last thread of
  // the crashed process has ended (U9). The arguments must outlive the task.
  Task<void> supervisorEnded();

 private:
  bool hasNotice(int withinMs) const;
  Task<bool> nextNotice();  // Yields false if the supervisor has closed the socket.

  kj::AutoCloseFd supervisor_;
  kj::UnixEventPort::FdObserver observer_;
  RecoveryTable table_;
  RequestLog requests_{table_.journal()};
  kj::AutoCloseFd threadStat_, abort_, guardPage_;  // Open while recovery is armed.
};

struct CrashedMount {
  explicit CrashedMount(WorkerRestart restart);
  // Throws if the crashed process's records are damaged.

  kj::Own<InheritedState> state;
};

void requireConnected(int device);  // Throws if the file system has been unmounted.

}  // namespace dfs
