#include "tools/csi/volume_mounts.h"

#include "common/host/launch.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/host/subprocess.h"
#include "common/program/config.h"
#include "common/text/split.h"
#include "tools/csi/ids.h"
#include "tools/csi/status.h"
#include "tools/csi/volume_group.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cstring>

namespace dfs::csi {
namespace {

// dfs-mount has one exit code for all failures to mount.
constexpr const char* kNoSubdirText = "no such directory in the cluster";
constexpr std::string_view kStaticPrefix = "path:";  // no isId(), so the controller leaves it alone

bool hasDied(const std::string& path) {
  // Unlike the stat() of deadBy(), this is answered without the servers.
  return getxattr(path.c_str(), kStatisticsName, nullptr, 0) < 0 &&
         (errno == ENOTCONN || errno == ECONNABORTED);
}

bool isMountedReadOnly(const std::string& path) {
  return mountedAt(path).orDefault(MountLine()).options.starts_with("ro");
}

void bindMount(const std::string& from, const std::string& to, bool readOnly) {
  // Read-only before it is attached: a remount would not propagate out of the driver's container.
  int fd;
  KJ_SYSCALL(fd = open_tree(AT_FDCWD, from.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC),
             from.c_str());
  kj::AutoCloseFd detached(fd);
  if (readOnly) {
    mount_attr attributes{.attr_set = MOUNT_ATTR_RDONLY};
    KJ_SYSCALL(mount_setattr(fd, "", AT_EMPTY_PATH, &attributes, sizeof attributes));
  }
  KJ_SYSCALL(move_mount(fd, "", AT_FDCWD, to.c_str(), MOVE_MOUNT_F_EMPTY_PATH), to.c_str());
}

}  // namespace

std::string VolumeMounts::directoryOf(const std::string& id) const {
  if (isId(id)) return settings_.directory + "/" + id;
  if (!id.starts_with(kStaticPrefix)) return "";
  auto path = id.substr(kStaticPrefix.size());
  bool isPlain = path.starts_with('/') && path.find('\0') == std::string::npos &&
                 (path + "/").find("/../") == std::string::npos;
  return isPlain ? path : "";
}

bool VolumeMounts::isMounted(const std::string& id, const std::string& path) const {
  auto line = mountedAt(path).orDefault(MountLine());
  if (directoryOf(id).empty() || !line.isDfs()) return false;
  auto note = mountNoteOf(line);
  KJ_IF_MAYBE(found, note) return split(found->subdir, '/') == split(directoryOf(id), '/');
  return true;  // a mount that was stopped has removed its note, and left its bind mounts
}

bool VolumeMounts::isServing(const std::string& id, const std::string& path) const {
  return isMounted(id, path) && !hasDied(path);
}

void VolumeMounts::unmount(const std::string& id, const std::string& path) const {
  // Lazily, since a statfs() may be waiting in it.
  while (isMounted(id, path)) {
    int reason = detachMount(path, /*lazy=*/true);
    if (reason != 0) fail(grpc::INTERNAL, "cannot unmount " + path + ": " + strerror(reason));
  }
}

bool VolumeMounts::prepareMountPoint(const std::string& id, const std::string& path) const {
  if (isServing(id, path)) return false;
  unmount(id, path);
  if (mountedAt(path) != nullptr)
    fail(grpc::ALREADY_EXISTS, "something else is mounted at " + path);
  if (mkdir(path.c_str(), 0750) != 0 && errno != EEXIST) {
    fail(grpc::FAILED_PRECONDITION, "cannot create " + path + ": " + strerror(errno));
  }
  return true;
}

void VolumeMounts::stage(const std::string& id, const std::string& path,
                         const std::string& options) const {
  if (directoryOf(id).empty()) fail(grpc::NOT_FOUND, "there is no volume " + id);
  if (!prepareMountPoint(id, path)) return;
  auto command = settings_.command;
  command.insert(command.end(), {path, "--subdir=" + directoryOf(id), "--option=" + options});
  for (auto& address : settings_.nameservers) command.push_back("--nameserver=" + address);
  auto result = runProgram(command, settings_.timeoutMs);
  if (result.ok()) {
    KJ_REQUIRE(isMounted(id, path),
               "the driver does not see the mount; check the mount propagation");
    return;
  }
  if (result.lastLine.find(kNoSubdirText) != std::string::npos)
    fail(grpc::NOT_FOUND, "there is no volume " + id);
  fail(result.exitCode == kExitUsage ? grpc::INVALID_ARGUMENT : grpc::UNAVAILABLE,
       "cannot mount volume " + id + ": " + result.lastLine);
}

void VolumeMounts::unstage(const std::string& id, const std::string& path) const {
  if (!isMounted(id, path)) return;
  ProgramResult flush;
  if (!hasDied(path)) flush = runProgram({"dfs", "sync", path}, settings_.timeoutMs);
  if (flush.exitCode.value_or(kExitTimeout) == kExitTimeout) {
    fail(grpc::UNAVAILABLE, "volume " + id + " is not flushed yet; see `dfs status`");
  }
  unmount(id, path);
  if (!flush.ok()) {
    fail(grpc::DATA_LOSS, "volume " + id + " is unmounted, but was not flushed: " + flush.lastLine);
  }
}

void VolumeMounts::share(const std::string& id, const std::string& staging, uint32_t group) const {
  if (isId(id) && !isMountedReadOnly(staging)) shareWithGroup(staging, group);
}

void VolumeMounts::publish(const std::string& id, const std::string& staging,
                           const std::string& path, bool readOnly) const {
  if (prepareMountPoint(id, path)) {
    bindMount(staging, path, readOnly);
  } else if (isMountedReadOnly(path) != (readOnly || isMountedReadOnly(staging))) {
    fail(grpc::ALREADY_EXISTS, "volume " + id + " is published there with another read-only flag");
  }
  if (isMounted(id, path)) return;
  // The bind mount shows the node's own disk, which no pod may get.
  detachMount(path, /*lazy=*/true);
  fail(grpc::UNAVAILABLE, "volume " + id + " was unmounted meanwhile");
}

void VolumeMounts::unpublish(const std::string& id, const std::string& path) const {
  unmount(id, path);
  if (mountedAt(path) != nullptr) fail(grpc::NOT_FOUND, "something else is mounted at " + path);
  if (rmdir(path.c_str()) != 0 && errno != ENOENT) {
    fail(grpc::INTERNAL, "cannot remove " + path + ": " + strerror(errno));
  }
}

std::optional<struct statvfs> VolumeMounts::usage(const std::string& id,
                                                  const std::string& path) const {
  if (!isMounted(id, path)) fail(grpc::NOT_FOUND, "volume " + id + " is not mounted at " + path);
  if (hasDied(path)) return {};
  struct statvfs space {};
  KJ_SYSCALL(statvfs(path.c_str(), &space), path.c_str());
  return space;
}

}  // namespace dfs::csi
