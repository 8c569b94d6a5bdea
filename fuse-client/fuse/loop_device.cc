#include "fuse-client/fuse/loop_device.h"

#include "common/text/split.h"
#include "fuse-client/fuse/newer_requests.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/loop.h>
#include <linux/major.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <fstream>
#include <thread>
#include <vector>

namespace dfs {
namespace {

constexpr uint32_t kFirstMinorWithBlockSyncs = 45;  // the protocol of Linux 6.18
constexpr int kLoopAttemptsMax = 64;                // other programs compete for the free device

uint64_t numberOfLoop(int index) {
  // If loop devices may have partitions, the minor number is a multiple of the index.
  std::ifstream file("/sys/block/loop" + std::to_string(index) + "/dev");
  unsigned majorNumber = 0, minorNumber = 0;
  char colon = 0;
  if (file >> majorNumber >> colon >> minorNumber) return makedev(majorNumber, minorNumber);
  return makedev(LOOP_MAJOR, index);
}

}  // namespace

bool syncNeedsBlockDevice() {
  // Only INIT tells what the kernel can do, so this creates a file system that is never mounted.
  kj::AutoCloseFd context(fsopen("fuse", FSOPEN_CLOEXEC));
  kj::AutoCloseFd device(open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC));
  auto set = [&context](const char* key, const std::string& value) {
    return fsconfig(context, FSCONFIG_SET_STRING, key, value.c_str(), 0) == 0;
  };
  if (!set("fd", std::to_string(device.get())) || !set("rootmode", "40000") ||
      !set("user_id", "0") || !set("group_id", "0") ||
      fsconfig(context, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return false;
  std::vector<kj::byte> request(FUSE_MIN_READ_BUFFER);
  auto bytes = read(device, request.data(), request.size());
  if (bytes <= 0) return false;
  auto offer = offerIn({request.data(), static_cast<size_t>(bytes)});
  return offer.minor >= kFirstMinorWithBlockSyncs && (offer.flags & kHasSyncfs) == 0;
}

std::string blockSourceName(const std::string& source) {
  auto parts = split(source, '/');
  auto isUsable = [](auto& part) { return part != "." && part != ".." && part.size() <= NAME_MAX; };
  if (parts.empty() || source.starts_with('/') || !std::ranges::all_of(parts, isUsable))
    return "dfs";
  return source.substr(0, source.find_last_not_of('/') + 1);
}

std::optional<DeviceNode> DeviceNode::make(uint64_t device, const std::string& name) {
  kj::AutoCloseFd context(fsopen("tmpfs", FSOPEN_CLOEXEC));
  if (fsconfig(context, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0) return std::nullopt;
  kj::AutoCloseFd directory(fsmount(context, FSMOUNT_CLOEXEC, 0));
  if (directory.get() < 0) return std::nullopt;
  for (auto end = name.find('/'); end != std::string::npos; end = name.find('/', end + 1))
    mkdirat(directory, name.substr(0, end).c_str(), S_IRWXU);  // mknodat() reports a failure
  if (mknodat(directory, name.c_str(), S_IFBLK | S_IRUSR | S_IWUSR, device) != 0)
    return std::nullopt;
  return DeviceNode(kj::mv(directory), name);
}

std::string DeviceNode::path() const {
  return "/proc/self/fd/" + std::to_string(directory_.get()) + "/" + name_;
}

bool DeviceNode::runBeside(kj::FunctionParam<bool()> work) const {
  bool isDone = false;
  std::thread([&]() {
    isDone = unshare(CLONE_FS) == 0 && fchdir(directory_) == 0 && work();
  }).join();
  return isDone;
}

std::optional<LoopDevice> LoopDevice::attach(const std::string& name) {
  kj::AutoCloseFd control(open("/dev/loop-control", O_RDWR | O_CLOEXEC));
  kj::AutoCloseFd empty(memfd_create("dfs-mount", MFD_CLOEXEC));
  if (control.get() < 0 || empty.get() < 0) return std::nullopt;
  loop_config config{};
  config.fd = empty.get();
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
  for (int attempt = 0; attempt < kLoopAttemptsMax; ++attempt) {
    int index = ioctl(control, LOOP_CTL_GET_FREE);
    if (index < 0) break;
    // The /dev of a container does not show devices that are newer than the container.
    auto node = DeviceNode::make(numberOfLoop(index), name);
    if (!node) break;
    kj::AutoCloseFd opened(open(node->path().c_str(), O_RDWR | O_CLOEXEC));
    if (opened.get() >= 0 && ioctl(opened, LOOP_CONFIGURE, &config) == 0)
      return LoopDevice{kj::mv(*node), kj::mv(opened)};
    if (errno != EBUSY && errno != ENXIO) break;
  }
  return std::nullopt;
}

}  // namespace dfs
