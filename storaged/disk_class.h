#pragma once
// Tells SSDs from hard disks by what sysfs says of the devices below a directory (J1).
//
// Thread: any; the calls block. Only the directory itself and sysfs are accessed.
// All answer HDD if any device rotates, else ANY if one is not known, else SSD.

#include "common/base/storage_policy.h"

#include <sys/types.h>

#include <filesystem>
#include <functional>

namespace dfs {

struct BlockDevices {
  std::filesystem::path sysfs;
  std::function<dev_t(const std::string& file)> deviceHolding;  // for the files of loop devices

  StorageClass classOf(dev_t device) const;
  // Follows partitions, device mapper, md and loop devices down to the disks.
  StorageClass classOfBtrfs(const std::string& uuid) const;
};

StorageClass detectClass(const std::string& directory);  // ANY for tmpfs, overlayfs, ZFS, NFS ...

}  // namespace dfs
