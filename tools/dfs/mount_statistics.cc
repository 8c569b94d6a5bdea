#include "tools/dfs/mount_statistics.h"

#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/dfs/verb.h"

#include <errno.h>
#include <sys/xattr.h>

#include <cstdlib>

namespace dfs {

MountStatistics::MountStatistics(std::string mountpoint, const char* name)
    : mountpoint_(std::move(mountpoint)), asking_([this, name]() {
        // The text, or in its place the errno.
        std::string text(64 << 10, 0);
        auto bytes = getxattr(mountpoint_.c_str(), name, text.data(), text.size());
        return bytes < 0 ? std::to_string(errno) : text.substr(0, static_cast<size_t>(bytes));
      }) {}

kj::Maybe<std::string> MountStatistics::within(uint64_t ms) {
  auto answer = asking_.within(ms);
  KJ_IF_MAYBE(text, answer) {
    if (text->starts_with("{")) return kj::mv(*text);
    failOnPath(mountpoint_, atoi(text->c_str()));
  }
  return nullptr;
}

void MountStatistics::failSilent() {
  failCommand(kExitTimeout,
              mountpoint_ + " does not answer: its dfs-mount is stopped or overloaded");
}

std::string statisticsOf(const std::string& mountpoint) {
  MountStatistics statistics(mountpoint);
  auto answer = statistics.within(kGlanceMs);
  KJ_IF_MAYBE(text, answer) return kj::mv(*text);
  statistics.failSilent();
}

}  // namespace dfs
