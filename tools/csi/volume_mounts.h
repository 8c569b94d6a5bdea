#pragma once
// The mounts of volumes on this node: a dfs-mount process for each staged volume, and a bind mount
// of it for each pod. All state is in the kernel's mount table and in the mounts' notes.
//
// Thread: any but the loop's; calls block. Owner: Node, which keeps conflicting calls apart.
// Errors: as in status.h. All calls are idempotent, and none covers or removes a mount of
// something else. Paths are as mountPath() returns them.

#include <sys/statvfs.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dfs::csi {

struct MountSettings {
  std::vector<std::string> command;
  // A command that takes the arguments of dfs-mount. Its first word is a path.

  std::vector<std::string> nameservers;
  std::string directory;  // The directory of the cluster that holds the volumes.
  uint64_t timeoutMs = 0;
};

class VolumeMounts {
 public:
  explicit VolumeMounts(MountSettings settings) : settings_(std::move(settings)) {}

  void stage(const std::string& id, const std::string& path, const std::string& options) const;
  // Mounts the volume, replacing a mount whose process has died. Fails with NOT_FOUND if there is
  // no such volume, ALREADY_EXISTS if something else is mounted at `path`, or UNAVAILABLE.
  void unstage(const std::string& id, const std::string& path) const;
  // Fails with UNAVAILABLE if the volume's writes are not flushed yet, and then leaves it mounted.
  // Fails with DATA_LOSS if it has unmounted the volume, but some writes could not be saved.
  void share(const std::string& id, const std::string& staging, uint32_t group) const;
  // Applies shareWithGroup(), except to read-only mounts and static volumes. May fail with
  // UNAVAILABLE.

  // These three need no server.
  bool isServing(const std::string& id, const std::string& path) const;
  // Returns whether the volume is mounted at `path`, and the mount's process is alive.

  void publish(const std::string& id, const std::string& staging, const std::string& path,
               bool readOnly) const;
  // Fails with ALREADY_EXISTS if something else is mounted at `path`, or if the volume is mounted
  // there with another value of `readOnly`.
  void unpublish(const std::string& id, const std::string& path) const;
  // Unmounts the volume, and removes the directory `path`.

  std::optional<struct statvfs> usage(const std::string& id, const std::string& path) const;
  // Returns null if the mount's process has died. Blocks for as long as the servers are down. Fails
  // with NOT_FOUND if the volume is not mounted at `path`.

 private:
  std::string directoryOf(const std::string& id) const;
  // Returns the volume's path in the cluster, or "" if the id is malformed.

  bool isMounted(const std::string& id, const std::string& path) const;
  bool prepareMountPoint(const std::string& id, const std::string& path) const;
  // Returns false if the volume is already mounted at `path` and works.
  void unmount(const std::string& id, const std::string& path) const;

  const MountSettings settings_;
};

}  // namespace dfs::csi
