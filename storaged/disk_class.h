#pragma once
// Tells SSDs from hard disks by what sysfs says of the devices below a directory (J1).
//
// Thread: any; the calls block. Only the directory itself and sysfs are accessed.
// All functions return HDD if any device rotates, otherwise ANY if some device is unknown, and
// otherwise SSD.

#include "common/base/storage_policy.h"

#include <sys/types.h>

#include <filesystem>
#include <functional>

namespace dfs {

struct BlockDevices {
  std::filesystem::path sysfs;
  std::function<dev_t(const std::string& file)> deviceHolding;
  // Finds the device that holds the backing file of a loop device.

  StorageClass classOf(dev_t device) const;
  // Follows partitions, device mapper, md and loop devices down to the disks.
  StorageClass classOfBtrfs(const std::string& uuid) const;
};

StorageClass detectClass(const std::string& directory);
// Returns ANY for tmpfs, overlayfs, ZFS, NFS and the like.

}  // namespace dfs
