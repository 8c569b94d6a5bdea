#include "common/host/launch.h"
#include "common/host/mount_answers.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/host/stopwatch.h"
#include "common/program/command_failure.h"
#include "tools/dfs/verb.h"

#include <errno.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <iostream>
#include <utility>
#include <memory>

namespace dfs {
namespace {

constexpr uint32_t kEndMs = 60'000;  // for what is not yet synced
constexpr uint32_t kSayMs = 3'000;   // then a person wants to know what this waits for
constexpr uint32_t kLookEveryMs = 20;
constexpr uint32_t kLeftMs = 500;
constexpr uint32_t kRecoveryMs = 10'000;

void refuse(const std::string& path, int reason) {
  std::string text = path + " cannot be unmounted: ";
  if (reason == EBUSY) {
    failCommand(kExitFailed,
                text + "programs use it (`fuser -vm " + path +
                    "` lists them); --lazy detaches it now and unmounts when they are done");
  }
  if (reason == EPERM)
    failCommand(kExitDenied, text + "only root or the user who mounted it can unmount it");
  if (reason == ENOPKG) failCommand(kExitFailed, text + "there is no fusermount3 (package fuse3)");
  failCommand(exitCodeOf(reason), text + strerror(reason));
}

bool isStillMounted(const MountLine& mount) {
  auto same = [&mount](const MountLine& other) { return other.major == mount.major && other.minor == mount.minor; };
  auto here = dfsMounts();
  if (std::any_of(here.begin(), here.end(), same)) return true;
  // Or in a container. But the kernel takes a moment to end one that a program has just left.
  return !pollUntil(
      kLeftMs, [&mount]() { return !isMountedAnywhere(mount); }, kLookEveryMs);
}

class Unmount {
  // Detaches a mount, and waits until its process has saved everything and ended its session. On a
  // block device the first step waits for that process too, so both share one time limit.
 public:
  Unmount(const MountLine& mount, const ProcessId& process, bool lazy)
      : mount_(mount), process_(process), lazy_(lazy) {}

  void detach() {
    int reason = detachMount(mount_.point, lazy_, [this](uint64_t) { return goesOn(); });
    if (reason != 0) refuse(mount_.point, reason);
  }
  int awaitEnd(const std::function<bool()>& isSaved);

 private:
  bool goesOn() {
    if (waited_.ms() >= kSayMs && !std::exchange(hasSaid_, true)) {
      std::cerr << "dfs: unmounted; its process " << process_.pid
                << " is still flushing writes, and continues if you interrupt this" << std::endl;
    }
    hasGivenUp_ = lazy_ ? hasSaid_ : waited_.ms() > kEndMs;
    return !hasGivenUp_;
  }

  const MountLine& mount_;
  const ProcessId process_;
  const bool lazy_;
  Stopwatch waited_;
  bool hasSaid_ = false, hasGivenUp_ = false;
};

int Unmount::awaitEnd(const std::function<bool()>& isSaved) {
  // Who else has it mounted, as a bind mount or in a container, keeps its process.
  if (!hasGivenUp_ && isStillMounted(mount_)) return kExitOk;
  while (isAlive(process_) && goesOn()) usleep(kLookEveryMs * 1000);
  if (hasGivenUp_ && lazy_) return kExitOk;
  if (hasGivenUp_) {
    std::cerr << "dfs: unmounted, but its process " << process_.pid
              << " has not exited; its log says what it is waiting for\n";
    return kExitTimeout;
  }
  if (!isSaved()) {
    failCommand(kExitFailed, "unmounted, but not everything was saved; see the mount's log");
  }
  return kExitOk;
}

int unmountWithoutNote(const MountLine& mount, bool lazy) {
  // Nothing would tell afterwards whether its writes were saved, so they are flushed first.
  bool mayUnmount = geteuid() == 0 || geteuid() == mount.owner;
  if (!mayUnmount) refuse(mount.point, EPERM);
  auto described = askMountNote(mount).orDefault(MountNote());
  bool said = false;
  auto flushed = flushMount(mount, [&](uint64_t ms) {
    if (ms >= kSayMs && !std::exchange(said, true))
      std::cerr << "dfs: the mount is still flushing writes" << std::endl;
    return ms < (lazy ? kSayMs : kEndMs);
  });
  if (!flushed && !lazy) {
    failCommand(kExitTimeout, mount.point +
                                  " stays mounted, since its writes are not flushed; `dfs why` "
                                  "says what it waits for, and --lazy detaches it now");
  }
  // A process of another PID namespace has another start time here, and is not waited for.
  Unmount unmount(mount, {described.pid, described.born}, lazy);
  unmount.detach();
  bool isDead = flushed == ENOTCONN || flushed == ECONNABORTED;
  if (!flushed || isDead) return kExitOk;
  // EACCES: this user may not open the top directory, which says nothing about the writes.
  return unmount.awaitEnd([&]() { return flushed == 0 || flushed == EACCES; });
}

int unmount(const std::string& given, bool lazy) {
  // With a note, nothing here asks the mount: this is for when its servers are away, too.
  auto path = given.empty() ? given : mountPath(given);
  auto mount = mountedAt(path).orDefault(MountLine());
  if (!mount.isDfs())
    failCommand(kExitNotFound, "no DFS is mounted at " + (path.empty() ? "\"\"" : path));
  auto device = makedev(mount.major, mount.minor);
  if (!OpenMountNote(device, mount.owner).isOfPresentMount())
    return unmountWithoutNote(mount, lazy);
  // Only the successor of a crashed process knows whether writes were lost.
  pollUntil(kRecoveryMs, [&]() { return !OpenMountNote(device, mount.owner).awaitsRecovery(); });
  OpenMountNote note(device, mount.owner);
  auto told = note.read().orDefault(MountNote());
  ProcessId process{told.pid, told.born != 0 ? told.born : bornAt(told.pid)};
  // It is dead, or its process is in another PID namespace.
  if (!isAlive(process) && !note.awaitsRecovery()) return unmountWithoutNote(mount, lazy);
  Unmount unmount(mount, process, lazy);
  unmount.detach();
  return unmount.awaitEnd([&note]() { return !note.awaitsConfirmation(); });
}

}  // namespace

void addUmount(Tool& tool) {
  auto lazy = std::make_shared<bool>(false);
  auto path = std::make_shared<std::string>();
  auto verb = tool.app.add_subcommand("umount", "Unmount and wait until all writes are flushed");
  verb->add_option("mountpoint", *path, "The mount point")->required();
  verb->add_flag("--lazy", *lazy, "Detach it now even if it is in use");
  verb->footer(
      "Unmounting the last mount of an embedded cluster stops the cluster; its data is kept.\n"
      "Example:\n"
      "  dfs umount /mnt/dfs");
  tool.setAction(verb, [path, lazy]() { return unmount(*path, *lazy); });
}

}  // namespace dfs
