#pragma once
// The settings of a mount. A new one also needs a field in MountState, or a remount loses it.
//
// Thread: any; values.

#include "common/program/log.h"
#include "fuse-client/vfs/vfs.h"

#include <string>
#include <vector>

namespace dfs {

struct MountOptions {
  std::string mountpoint;  // An absolute path.
  std::vector<std::string> nameservers;
  std::string source = "dfs";  // The source that the mount table shows.
  std::string subdir;          // The cluster's directory that is mounted, or empty for its root.
  std::vector<std::string> fuseOptions;  // For libfuse and the kernel.
  std::vector<std::string> words;        // The -o options that cannot change while it is mounted.
  AccessTimes accessTimes = AccessTimes::RELATIME;
  bool accessTimesOfDirectories = true;
  schema::Names names = schema::Names::AS_THE_CLUSTER;
  bool readOnly = false;
  bool directIo = false;
  bool parallelDirectWrites = false;
  bool allowOther = false;
  uint64_t softTimeoutMs = 0;
  std::string http;  // The address of the status pages, or empty for none.
  uint64_t memoryBytes = kMountMemory;
  uint64_t attachMsMax = 30'000;  // How long the cluster may take to answer before mounting fails.
  std::string snapName = kSnapName;  // If this is empty, history is not shown.
  std::string zone;
  std::string cacheDirectory;  // An absolute path, or empty for no disk cache.
  uint64_t cacheBytes = kDiskCacheBytes;
  bool findsWatches = false;                   // The option `notify`.
  std::vector<std::string> notifyDirectories;  // The paths of `notify=DIR`, from the mount's root.

  // What main() has set up, for the program that takes over.
  LogOptions log;
  std::string embeddedData;
  int embeddedLock = -1;      // The descriptor EmbeddedCluster::user.
  int supervisor = -1;        // The socket from forkWorker().
  int inheritedJournal = -1;  // The JournalMemory of a crashed predecessor.

  bool notifies() const { return findsWatches || !notifyDirectories.empty(); }
  uint32_t maxRead() const;  // Returns `max_read` from `fuseOptions`, or 0 if it is not set.
};

void toWire(const MountOptions& options, schema::MountState::Options::Builder to);
MountOptions fromWire(schema::MountState::Options::Reader from);

}  // namespace dfs
