#include "tools/backup/snapshot_mount.h"

#include "common/host/launch.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/backup/device_number.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace dfs {

Task<void> SnapshotMount::start(SnapshotPlace place, uint32_t deviceMinor) {
  constexpr uint64_t kMountPollMs = 10;
  // Only this user may enter the parent: the mount bypasses the directories above the snapshot.
  auto pattern = (std::filesystem::temp_directory_path() / "dfs-run.XXXXXX").string();
  if (mkdtemp(pattern.data()) == nullptr)
    failCommand(kExitFailed, pattern + " cannot be created; set TMPDIR to a writable directory");
  parent_ = mountPath(pattern);
  path_ = parent_ + "/snapshot";
  std::filesystem::create_directory(path_);

  // Nothing that users have stored can have this name, and hide the snapshot.
  std::string snapdir = kj::str(".snap-", kj::hex(env_.random.next())).cStr();
  ChildSpec spec{{programBeside("dfs-mount"), path_, "--foreground", "--config", "/dev/null",
                  "--log-level", "error", "-o", "ro,norecover", "--snapdir", snapdir, "--subdir",
                  place.directory + "/" + snapdir + "/" + place.snapshot},
                 true};
  for (auto& address : place.nameservers)
    spec.argv.insert(spec.argv.end(), {"--nameserver", address});
  auto occupants = occupyDevicesBelow(deviceMinor);
  process_.emplace(env_.clock, spec);
  while (!line_.isDfs()) {
    if (!isRunning()) failCommand(kExitFailed, "the snapshot cannot be mounted");
    co_await env_.clock.sleep(kMountPollMs);
    line_ = mountedAt(path_).orDefault(MountLine());
  }
  occupants.clear();
  struct stat top = {};
  if (stat(path_.c_str(), &top) != 0 || top.st_ino != place.ino.value)
    failCommand(kExitFailed, "another directory was mounted, because this one has just been moved");
}

Task<void> SnapshotMount::stop() {
  if (process_) {
    process_->signal(SIGTERM);
    co_await process_->ended();
  }
  if (parent_.empty()) co_return;
  if (mountedAt(path_) != nullptr) detachMount(path_, true);
  rmdir(path_.c_str());
  rmdir(parent_.c_str());
}

}  // namespace dfs
