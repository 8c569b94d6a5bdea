#include "tools/setup/checks.h"

#include "common/host/fstab.h"
#include "common/host/launch.h"
#include "common/host/mount_answers.h"
#include "common/host/mounts.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/size_text.h"
#include "tools/setup/host.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <cstring>
#include <filesystem>

namespace dfs {
namespace {

constexpr uint64_t kFreeBytesMin = 256 << 20;
constexpr uint32_t kMountAnswerMs = 1'000;

std::string chooseAnother(const Daemon& daemon) {
  if (daemon.config.exists()) return "; change `data` in " + daemon.config.path();
  return std::string("; choose another directory") + (daemon.isNameServer() ? " with --name-data"
                                                      : daemon.isRequested  ? " for the store"
                                                                            : " with --store-data");
}

bool liesWithin(const std::string& inner, const std::string& outer) {
  return outer == "/" || (inner + "/").starts_with(outer + "/");
}

std::filesystem::path existingPartOf(const std::string& path) {
  auto existing = std::filesystem::absolute(path);
  while (!std::filesystem::exists(existing)) existing = existing.parent_path();
  return existing;
}

std::pair<dev_t, std::string> placeOnDisk(const std::string& path) {
  // The file system, and the path within it. Unlike st_dev, the first is the same for all
  // subvolumes of btrfs.
  for (std::filesystem::path point = path;; point = point.parent_path()) {
    auto found = mountedAt(point);
    KJ_IF_MAYBE(mount, found) {
      return {makedev(mount->major, mount->minor),
              mount->root + path.substr(point == "/" ? 0 : point.string().size())};
    }
    if (!point.has_relative_path()) return {0, path};
  }
}

void refuseSecondPaths(const std::vector<const Daemon*>& daemons) {
  // Through a bind mount, or a disk that is mounted twice.
  std::vector<std::pair<dev_t, std::string>> places;
  places.reserve(daemons.size());
  for (auto* daemon : daemons) places.push_back(placeOnDisk(mountPath(daemon->data())));
  for (size_t inner = 0; inner < places.size(); ++inner) {
    for (size_t outer = 0; outer < places.size(); ++outer) {
      if (inner == outer || places[inner].first != places[outer].first) continue;
      if (daemons[inner]->config.exists() && daemons[outer]->config.exists()) continue;
      if (!liesWithin(places[inner].second, places[outer].second)) continue;
      failCommand(kExitUsage, "each daemon needs a directory of its own, but " +
                                  daemons[inner]->data() + " leads into " + daemons[outer]->data() +
                                  ". Is a disk mounted twice?");
    }
  }
}

void refuseUnmountedDisk(const Daemon& daemon) {
  auto data = mountPath(daemon.data());
  for (auto& entry : fstabEntries(readWholeFile(kFstab))) {
    if (entry.isDfs() || entry.point == "/" || !entry.point.starts_with("/")) continue;
    // As written: resolving another entry's path could wait for a dead server.
    if (!liesWithin(data, entry.point) || mountedAt(entry.point) != nullptr) continue;
    failCommand(kExitUnsafe, "/etc/fstab has a disk for " + entry.point +
                                 ", but it is not mounted. Mount it, and repeat the command");
  }
}

}  // namespace

void checkPlaces(const Machine& machine) {
  std::vector<std::string> places;
  std::vector<const Daemon*> daemons;
  auto add = [&](const Daemon& daemon) {
    daemons.push_back(&daemon);
    places.push_back(mountPath(daemon.data()));
    if (dfsMountHolding(places.back()) == nullptr) return;
    failCommand(kExitUsage, daemon.data() + " is on DFS itself" + chooseAnother(daemon));
  };
  add(machine.nameServer);
  for (auto& store : machine.stores) add(store);
  for (auto& store : machine.otherStores) add(store);
  if (!machine.mountPoint.empty()) places.push_back(machine.mountPoint);
  for (auto& inner : places) {
    for (auto& outer : places) {
      if (&inner == &outer || !liesWithin(inner, outer)) continue;
      failCommand(kExitUsage,
                  kj::str("each daemon and the mount need a directory of their own, but ", inner,
                          " is inside ", outer)
                      .cStr());
    }
  }
  refuseSecondPaths(daemons);
}

void checkNewData(const Daemon& daemon) {
  refuseUnmountedDisk(daemon);
  auto entries = entriesOf(daemon.data());
  std::erase(entries, kNewStoreWord);
  if (!entries.empty()) {
    failCommand(kExitUnsafe, daemon.data() + " holds other files, such as " + entries[0] +
                                 chooseAnother(daemon));
  }
  auto existing = existingPartOf(daemon.data());
  struct statvfs disk {};
  KJ_SYSCALL(statvfs(existing.c_str(), &disk), existing.c_str());
  auto free = disk.f_bavail * disk.f_frsize;
  std::string fault;
  if (!std::filesystem::is_directory(existing)) {
    fault = " is not a directory";
  } else if ((disk.f_flag & ST_RDONLY) != 0) {
    fault = " is on a read-only file system";
  } else if (free < kFreeBytesMin) {
    fault = " has only " + sizeText(static_cast<double>(free)) + " free, and " +
            sizeText(kFreeBytesMin) + " are needed";
  }
  if (!fault.empty()) failCommand(kExitFailed, existing.string() + fault + chooseAnother(daemon));
}

std::vector<std::string> sharedDiskWarnings(const Machine& machine) {
  std::map<dev_t, std::string> users;
  std::vector<std::string> warnings;
  auto add = [&](const Daemon& store, bool isNew) {
    auto device = placeOnDisk(mountPath(store.data())).first;
    auto [user, isFirst] = users.emplace(device, store.data());
    if (device == 0 || isFirst || !isNew) return;
    warnings.push_back(store.data() + " is on the same file system as " + user->second +
                       ", so their stores share its space and fail together. Is a disk not "
                       "mounted?");
  };
  for (auto* list : {&machine.stores, &machine.otherStores}) {
    for (auto& store : *list) {
      if (store.hasData()) add(store, false);
    }
  }
  for (auto& store : machine.stores) {
    if (!store.hasData()) add(store, true);
  }
  return warnings;
}

std::vector<std::string> missingParentWarnings(const Machine& machine) {
  std::vector<std::string> warnings;
  for (auto& store : machine.stores) {
    auto parent = std::filesystem::path(mountPath(store.data())).parent_path();
    if (!store.isRequested || std::filesystem::exists(parent)) continue;
    warnings.push_back(parent.string() + " does not exist, so the store goes on the disk of " +
                       existingPartOf(parent).string() +
                       ". If that is a mistake, run `dfs node drain " + store.name() + " --yes`");
  }
  return warnings;
}

void checkMountable(const std::string& mountPoint) {
  kj::AutoCloseFd fuse(open("/dev/fuse", O_RDWR | O_CLOEXEC));
  if (fuse.get() < 0) {
    failCommand(kExitFailed, std::string("/dev/fuse cannot be opened (") + strerror(errno) +
                                 "). Run `modprobe fuse`, give the container that device, or "
                                 "pass --no-mount");
  }
  auto mount = mountedAt(mountPoint).orDefault(MountLine());
  if (mount.isDfs() || mount.type == "autofs") return;
  bool usable = !std::filesystem::exists(mountPoint) ||
                (std::filesystem::is_directory(mountPoint) && entriesOf(mountPoint).empty());
  if (usable) return;
  failCommand(kExitUnsafe, mountPoint +
                               " is not an empty directory, and a mount would hide what is "
                               "there; choose another with --mount");
}

bool isServedMount(const std::string& mountPoint) {
  return isDfsMountPoint(mountPoint) && answerOf(mountPoint, kMountAnswerMs) != Answer::NO;
}

}  // namespace dfs
