#include "tools/backup/device_number.h"

#include "common/crypto/secrets.h"

#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

namespace dfs {
namespace {

constexpr uint32_t kFirstRunMinor = 700;  // with the next 256, within the usual 1024 descriptors
constexpr int kSpareDescriptors = 32;

kj::AutoCloseFd unattachedTmpfs() {
  kj::AutoCloseFd context(fsopen("tmpfs", FSOPEN_CLOEXEC));
  if (context.get() < 0 || fsconfig(context, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return nullptr;
  return kj::AutoCloseFd(fsmount(context, FSMOUNT_CLOEXEC, 0));
}

}  // namespace

uint32_t deviceMinorFor(InodeId directory, const std::string& jobName) {
  auto hash = sha256(std::to_string(directory.value) + " " + jobName);
  return kFirstRunMinor + static_cast<uint8_t>(hash[0]);
}

std::vector<kj::AutoCloseFd> occupyDevicesBelow(uint32_t deviceMinor) {
  rlimit files{};
  KJ_SYSCALL(getrlimit(RLIMIT_NOFILE, &files));
  std::vector<kj::AutoCloseFd> occupants;
  for (;;) {
    auto next = unattachedTmpfs();
    struct stat top = {};
    if (next.get() < 0 || fstat(next, &top) != 0) return {};
    if (static_cast<rlim_t>(next.get()) + kSpareDescriptors >= files.rlim_cur) return {};
    if (minor(top.st_dev) >= deviceMinor) return occupants;
    occupants.push_back(kj::mv(next));
  }
}

}  // namespace dfs
