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
  uint64_t attachMsMax = 30'000;     // how long a cluster may take to answer before mounting fails
  std::string snapName = kSnapName;  // empty: history is not shown
  std::string zone;
  std::string cacheDirectory;  // absolute; empty: there is no disk cache
  uint64_t cacheBytes = kDiskCacheBytes;
  bool findsWatches = false;                   // `notify`
  std::vector<std::string> notifyDirectories;  // `notify=DIR`, from the mount's root

  // What main() has set up, for the program that takes over.
  LogOptions log;
  std::string embeddedData;
  int embeddedLock = -1;  // EmbeddedCluster::user
  int supervisor = -1;    // the socket of forkWorker()
  int inheritedJournal = -1;  // the JournalMemory of a crashed predecessor

  bool notifies() const { return findsWatches || !notifyDirectories.empty(); }
  uint32_t maxRead() const;  // of fuseOptions; 0: none
};

void toWire(const MountOptions& options, schema::MountState::Options::Builder to);
MountOptions fromWire(schema::MountState::Options::Reader from);

}  // namespace dfs
