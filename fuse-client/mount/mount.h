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
#include "fuse-client/fuse/ops.h"
#include "fuse-client/process/guard.h"
#include "fuse-client/vfs/vfs.h"

#include <string>
#include <vector>

namespace dfs {

struct MountOptions {
  std::string mountpoint;  // absolute
  std::vector<std::string> nameservers;
  std::string source = "dfs";            // as the table of mounts shows it
  std::string subdir;                    // where it begins in the cluster; empty: at its root
  std::vector<std::string> fuseOptions;  // for libfuse and the kernel
  std::vector<std::string> words;        // of -o, that cannot be changed while it is mounted
  AccessTimes accessTimes = AccessTimes::RELATIME;
  bool accessTimesOfDirectories = true;
  schema::Names names = schema::Names::AS_THE_CLUSTER;
  bool readOnly = false;
  bool directIo = false;
  bool parallelDirectWrites = false;
  bool allowOther = false;
  uint64_t softTimeoutMs = 0;
  std::string http;  // status pages; none if empty
  uint64_t memoryBytes = kMountMemory;
  uint64_t attachMsMax = 30'000;  // how long a cluster may take to answer before mounting fails
  std::string snapName = kSnapName;  // empty: history is not shown
  std::string zone;
};

class Deputies;

class Mount {
 public:
  Mount(kj::AsyncIoContext& io, Env& env, const MountOptions& options);
  ~Mount() noexcept(false);
  KJ_DISALLOW_COPY(Mount);

  Task<void> start();
  // Attaches to the cluster and mounts. Throws with a sentence if either fails; then nothing is left behind.
  Task<void> serve();
  // Until it is unmounted, by whomever. REQUIRES: start() has resolved.
  Task<void> finish();
  // Saves everything and ends the session; from now on requests get EIO. Throws if something could not be saved.
  HttpPages pages();
  RequestCounts& requests() { return channel_.requests(); }
  void unmount();
  // Makes serve() end when the last user is gone; soon if nobody uses it.

 private:
  void mountInKernel();
  Task<void> offerDeputies(MountNote note);

  const MountOptions options_;
  Env& env_;
  ProcCallerStatus callers_;
  Guard guard_;
  kj::Own<Vfs> vfs_;
  FuseOps ops_;
  FuseChannel channel_;
  kj::Own<Invalidator> invalidator_;    // null until it has a session
  kj::Promise<void> ending_ = nullptr;  // answers what comes while finish() saves
  kj::Own<Deputies> deputies_;          // null unless users need them
  kj::Promise<void> offering_ = nullptr;
  uint64_t device_ = 0;
  kj::Maybe<OpenMountNote> note_;
  bool saved_ = false;  // finish() has succeeded
};

void cleanDeadMount(const std::string& mountpoint);
// Detaches what a crashed dfs-mount has left there ("Transport endpoint is not connected"). Throws with a sentence if something
// live is mounted there, or if it is no directory.

}  // namespace dfs
