#pragma once
// What is mounted where, as the kernel has it, and taking a FUSE mount out of the tree.
//
// Thread: any. Nothing here asks the file system that is mounted: it may be dead, or wait for the caller.

#include <fcntl.h>
#include <kj/common.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace dfs {

using LinkCheck = std::function<void(const std::string& link, const std::string& target)>;

std::string mountPath(const std::string& given, const LinkCheck& check = {});
// Absolute and without symbolic links, as the kernel names mounts. Of a path in a mount of DFS what lies inside is taken as it is
// written: to look at it would be to ask the servers. check: called before a link is followed; it may throw.

struct MountLine {
  uint32_t major = 0, minor = 0;  // the device number that stat() shows there
  uint32_t owner = 0, group = 0;  // who has mounted it, if it is a FUSE mount
  std::string point;
  std::string
      root;  // of the file system, where it begins: of a bind mount a directory of it; empty: all of it
  std::string type;
  std::string options;    // of this mount: "ro,nosuid,..."
  bool readOnly = false;  // the file system itself, at whichever place it is mounted

  bool isDfs() const { return type == "fuse.dfs" || type == "fuseblk.dfs"; }
  bool isOnBlockDevice() const { return major != 0; }
};

kj::Maybe<MountLine> mountedAt(const std::string& path);
// The topmost mount at that absolute path without symbolic links; null if it is no mount point.

inline bool isDfsMountPoint(const std::string& path) {
  return mountedAt(path).orDefault(MountLine()).isDfs();
}

kj::Maybe<MountLine> dfsMountHolding(const std::string& path);
// The innermost mount of DFS in which the path lies (or which it is). REQUIRES: as mountPath() returns it.

std::vector<MountLine> dfsMounts();
// Each file system once.

bool isMountedAnywhere(const MountLine& mount);
// Whether the kernel still has that file system: at another directory, in another mount namespace (a container), or detached and in
// use. False also where /sys does not tell.

std::string instanceOfMount(uint64_t device);
// Differs for each file system that has had that device number on this machine. Empty if none has it, or /sys does not tell.

std::string backingDeviceDirectory(uint64_t device);
// Returns the directory in /sys that holds the read-ahead setting of the FUSE mount with that number.

void pinMountNamespace();
// Keeps a descriptor of this process's mount namespace until the process ends. Every process that
// holds /dev/fuse of a mount on a block device must call it. Otherwise, if it is the last process in
// its namespace, its exit unmounts before it closes /dev/fuse, and waits for its own reply for ever.

using Patience = std::function<bool(uint64_t ms)>;  // returns false once the wait is long enough

int detachMount(const std::string& path, bool lazy, const Patience& goesOn = {});
// Unmounts it: as root by itself, otherwise through fusermount3. 0, or the errno (EBUSY: it is used, and `lazy` is false; EPERM:
// it is somebody else's; ENOPKG: there is no fusermount3).
// Blocks while the kernel writes back, so the one who serves the mount must not call it from the thread that serves.
// On a block device, the kernel also waits for the mount's process after the mount has left the tree.
// `goesOn` limits that wait, by default to 3 s. The result is then 0, and the unmount continues.

inline constexpr const char* kDescriptionName = "system.dfs.mount";
// The extended attribute, of any of its inodes, in which a mount tells its MountNote. It needs no server for that.

inline constexpr const char* kStatisticsName = "system.dfs.stats";
inline constexpr const char* kLockHoldersName = "system.dfs.lock-holders";  // the same, with those
// The extended attribute of a mount's root from which `dfs stats` reads: {"schema":1,"requests":{...},"client":{...},"waiting":[...]}. For
// names in `system` the kernel looks at no mode first, which would be a question to the name server.

inline constexpr int kWarmFlags = O_RDONLY | O_DIRECT | O_SYNC;
// Reads of a file that is opened so are meant to fill the mount's disk cache (M15).

}  // namespace dfs
