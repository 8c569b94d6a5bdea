#pragma once
// One mount: the composition root of dfs-mount.
//
// Thread: the loop's. Owner: main(). Order of members is order of construction; they go in the reverse: the kernel's channel
// first, then what answers it.

#include "common/host/mount_note.h"
#include "common/host/real_env.h"
#include "common/program/http.h"
#include "fuse-client/fuse/channel.h"
#include "fuse-client/fuse/invalidator.h"
#include "fuse-client/fuse/notify/notifier.h"
#include "fuse-client/fuse/ops.h"
#include "fuse-client/mount/cache_directory.h"
#include "fuse-client/mount/crash_recovery.h"
#include "fuse-client/mount/local_copy_directory.h"
#include "fuse-client/mount/mount_options.h"
#include "fuse-client/mount/remount_listener.h"
#include "fuse-client/process/guard.h"
#include "fuse-client/process/succession.h"
#include "fuse-client/vfs/vfs.h"

#include <string>
#include <vector>

namespace dfs {

class Deputies;

class Mount {
 public:
  Mount(kj::AsyncIoContext& io, Env& env, const MountOptions& options,
        kj::AutoCloseFd guardPage = {});
  ~Mount() noexcept(false);
  KJ_DISALLOW_COPY(Mount);

  Task<void> start();
  // Attaches to the cluster and mounts. Throws with a sentence if either fails; then nothing is left behind.
  void checkTakeover(schema::MountState::Reader trial);
  // Instead of start(), in the trial of a remount (U1). Throws if restore() would refuse that mount's FUSE connection.
  void restore(schema::MountState::Reader saved);
  // Instead of start(), after a remount or a crash. Nothing outside this process changes until resume().
  // If it throws, destroying this object unmounts.
  Task<void> resume();
  kj::Promise<void> predecessorEnded() { return predecessorEnded_.addBranch(); }
  // Until then a crashed one may hold its ports. REQUIRES: resume() has resolved.
  Task<void> serve();
  // Until it is unmounted, by whomever. REQUIRES: start() or resume() has resolved.
  Task<void> finish();
  // Saves everything and ends the session; from now on requests get EIO. Throws if something could not be saved.
  HttpPages pages();
  RequestCounts& requests() { return channel_.requests(); }
  void unmount();
  // Makes serve() end when the last user is gone; soon if nobody uses it.

 private:
  VfsOptions vfsOptions();
  bool mountOnLoopDevice();  // returns false if that is not needed or not possible (Y5)
  void mountInKernel();
  void replyOnWorkers();
  void makeInvalidator();
  void controlKernel(const MountLine& line);
  void startNotifier();
  void startGuard();
  MountNote describe();  // from now on it answers kDescriptionName
  void publishNote();
  bool recovers() const { return recovery_.get() != nullptr; }
  void armRecovery();
  void watchSupervisor();
  void endSuccession();  // no other program takes over from now on
  void offerDeputies();
  Task<void> startDeputies();
  void acceptRemounts(kj::AutoCloseFd socket);
  Task<void> remount(std::string program, int requester);
  void replaceProgram(const std::string& program, int requester);

  const MountOptions options_;
  const Libraries libraries_ = openOwnLibraries();
  kj::AsyncIoContext& io_;
  Env& env_;
  ProcCallerStatus callers_;
  Guard guard_;
  kj::Own<CrashRecovery> recovery_;  // null without a supervisor
  LocalCopyDirectory localCopies_;
  kj::Own<CacheDirectory> cacheDirectory_;  // null without a disk cache
  WorkerPool workers_;
  kj::Own<Vfs> vfs_;
  FuseOps ops_;
  FuseChannel channel_;
  kj::Own<Invalidator> invalidator_;    // null until it has a session
  kj::Own<Notifier> notifier_;          // null without `-o notify`, and until it is mounted
  kj::Promise<void> ending_ = nullptr;  // answers what comes while finish() saves
  kj::Own<Deputies> deputies_;          // null unless users need them
  kj::Promise<void> offering_ = nullptr;
  kj::Own<RemountListener> remounts_;  // null without a note, and once the mount is ending
  bool followsCrash_ = false;
  kj::ForkedPromise<void> predecessorEnded_ = kj::Promise<void>(kj::READY_NOW).fork();
  kj::Promise<void> watchingSupervisor_ = nullptr;
  bool hasSupervisor_ = false;
  uint64_t device_ = 0;
  kj::Maybe<OpenMountNote> note_;
  bool saved_ = false;  // finish() has succeeded
};

Task<void> checkCluster(Env& env, MountOptions options);
// Throws unless this program can open a session there.

void cleanDeadMount(const std::string& mountpoint);
// Detaches what a crashed dfs-mount has left there ("Transport endpoint is not connected"). Throws with a sentence if something
// live is mounted there, or if it is no directory.

}  // namespace dfs
