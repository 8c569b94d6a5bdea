#include "storaged/disk_class.h"

#include "common/host/mounts.h"

#include <fcntl.h>
#include <kj/encoding.h>
#include <kj/io.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

#include <fstream>

namespace dfs {
namespace {

using SysfsPath = std::filesystem::path;

constexpr int kDeviceLayersMax = 16;  // a loop device's path may seem to lead back to itself

std::string sysfsValue(const SysfsPath& file) {
  std::string line;
  std::ifstream stream(file);
  std::getline(stream, line);
  return line;
}

SysfsPath sysfsLinkOf(const BlockDevices& devices, dev_t device) {
  auto number = std::to_string(major(device)) + ":" + std::to_string(minor(device));
  return devices.sysfs / "dev/block" / number;
}

StorageClass classAtLink(const BlockDevices& devices, const SysfsPath& link, int depth);

std::optional<StorageClass> classOfMembers(const BlockDevices& devices, const SysfsPath& directory,
                                           int depth) {
  std::optional<StorageClass> all;
  std::error_code error;
  std::filesystem::directory_iterator member(directory, error);
  for (; !error && member != end(member); member.increment(error)) {
    auto one = classAtLink(devices, member->path(), depth + 1);
    if (one == StorageClass::HDD) return one;
    if (all != StorageClass::ANY) all = one;
  }
  return all;
}

StorageClass classAtLink(const BlockDevices& devices, const SysfsPath& link, int depth) {
  std::error_code error;
  auto disk = std::filesystem::canonical(link, error);
  if (error || depth > kDeviceLayersMax) return StorageClass::ANY;
  if (std::filesystem::exists(disk / "partition", error)) disk = disk.parent_path();
  if (auto members = classOfMembers(devices, disk / "slaves", depth)) return *members;
  // A loop device claims not to rotate if the kernel knows nothing of its file's disk.
  auto file = sysfsValue(disk / "loop/backing_file");
  if (!file.empty() && !file.starts_with("/dev/"))
    return classAtLink(devices, sysfsLinkOf(devices, devices.deviceHolding(file)), depth + 1);
  auto rotates = sysfsValue(disk / "queue/rotational");
  if (rotates.empty() || file.starts_with("/dev/shm/")) return StorageClass::ANY;
  return rotates == "0" ? StorageClass::SSD : StorageClass::HDD;
}

dev_t deviceByMountTable(const std::string& file) {
  // Not by stat(): the file may lie on a mount that waits for this daemon.
  for (SysfsPath path = file;; path = path.parent_path()) {
    auto found = mountedAt(path);
    KJ_IF_MAYBE(mount, found) return makedev(mount->major, mount->minor);
    if (!path.has_relative_path()) return 0;
  }
}

std::string btrfsUuidOf(int directory) {
  struct statfs system {};
  btrfs_ioctl_fs_info_args info{};
  if (fstatfs(directory, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC ||
      ioctl(directory, BTRFS_IOC_FS_INFO, &info) != 0) {
    return "";
  }
  std::string uuid = kj::encodeHex(kj::arrayPtr(info.fsid, sizeof info.fsid)).cStr();
  for (size_t at : {8, 13, 18, 23}) uuid.insert(at, "-");
  return uuid;
}

}  // namespace

StorageClass BlockDevices::classOf(dev_t device) const {
  return classAtLink(*this, sysfsLinkOf(*this, device), 0);
}

StorageClass BlockDevices::classOfBtrfs(const std::string& uuid) const {
  return classOfMembers(*this, sysfs / "fs/btrfs" / uuid / "devices", 0)
      .value_or(StorageClass::ANY);
}

StorageClass detectClass(const std::string& directory) {
  kj::AutoCloseFd fd(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat status {};
  if (fstat(fd, &status) != 0) return StorageClass::ANY;
  BlockDevices devices{"/sys", deviceByMountTable};
  auto uuid = btrfsUuidOf(fd);
  return uuid.empty() ? devices.classOf(status.st_dev) : devices.classOfBtrfs(uuid);
}

}  // namespace dfs
