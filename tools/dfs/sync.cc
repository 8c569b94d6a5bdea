// dfs sync: everything that was written through a mount is on the disks of its copies (Y5).

#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "tools/dfs/aside.h"
#include "tools/dfs/verb.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <unistd.h>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr uint64_t kSayWaitMs = 5'000;  // then a person wants to know what this waits for

int syncMount(const std::string& point) {
  // The kernel's dirty pages of mappings, then what the mount itself has not synced.
  int fd = open(point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return errno;
  int reason = syncfs(fd) == 0 ? 0 : errno;
  return fsync(fd) == 0 || reason != 0 ? reason : errno;
}

int run(const std::string& path) {
  auto mount = dfsMountHolding(placeOf(path));
  auto point = KJ_ASSERT_NONNULL(mount).point;
  Aside saving([&point]() { return std::to_string(syncMount(point)); });
  auto saved = saving.within(kSayWaitMs);
  if (saved == nullptr) {
    std::cerr << "dfs: waiting for " << point << "; `dfs status` shows whether servers are down"
              << std::endl;
    saved = saving.within(kAnswerMs - kSayWaitMs);
  }
  if (saved == nullptr) {
    failCommand(kExitTimeout, "not everything written at " + point + " is saved yet; `dfs status " +
                                  point + "` shows which servers are down");
  }
  int reason = atoi(KJ_ASSERT_NONNULL(saved).c_str());
  if (reason != 0) failOnPath(point, reason);
  return kExitOk;
}

}  // namespace

void addSync(Tool& tool) {
  auto path = std::make_shared<std::string>();
  auto verb = tool.app.add_subcommand("sync", "Flush all writes of a mount to stable storage");
  verb->add_option("path", *path, "A path inside the mount")->required();
  verb->footer(
      "It also works on mounts that sync(1) does not reach. Other mounts are not flushed.\n"
      "Example:\n"
      "  dfs sync /mnt/dfs");
  tool.setAction(verb, [path]() { return run(*path); });
}

}  // namespace dfs
