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
  std::vector<std::string> command;  // takes the arguments of dfs-mount; the first word is a path
  std::vector<std::string> nameservers;
  std::string directory;  // of the volumes, in the cluster
  uint64_t timeoutMs = 0;
};

class VolumeMounts {
 public:
  explicit VolumeMounts(MountSettings settings) : settings_(std::move(settings)) {}

  void stage(const std::string& id, const std::string& path, const std::string& options) const;
  // Replaces a mount whose process has died. NOT_FOUND, ALREADY_EXISTS, UNAVAILABLE.
  void unstage(const std::string& id, const std::string& path) const;
  // UNAVAILABLE: its writes are not flushed yet, so it stays mounted. DATA_LOSS: it is unmounted,
  // but some could not be saved.
  void share(const std::string& id, const std::string& staging, uint32_t group) const;
  // As shareWithGroup(). Leaves read-only mounts and static volumes as they are. UNAVAILABLE.

  // These three need no server.
  bool isServing(const std::string& id, const std::string& path) const;  // mounted there, and alive
  void publish(const std::string& id, const std::string& staging, const std::string& path,
               bool readOnly) const;
  // ALREADY_EXISTS: something else is mounted there, or the volume with the other `readOnly`.
  void unpublish(const std::string& id, const std::string& path) const;  // removes the directory

  std::optional<struct statvfs> usage(const std::string& id, const std::string& path) const;
  // None: its process has died. Waits for as long as the servers are down. NOT_FOUND.

 private:
  std::string directoryOf(const std::string& id) const;  // in the cluster; empty: a malformed id
  bool isMounted(const std::string& id, const std::string& path) const;
  bool prepareMountPoint(const std::string& id, const std::string& path) const;
  // False: the volume is mounted there and works.
  void unmount(const std::string& id, const std::string& path) const;

  const MountSettings settings_;
};

}  // namespace dfs::csi
