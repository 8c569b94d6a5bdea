#include "fuse-client/fuse/background_room.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/mount.h>
#include <unistd.h>

#include <string>

namespace dfs {
namespace {

constexpr uint32_t kBoundMax = 32'768;  // the kernel takes 16 bits

bool write(int control, const char* name, uint32_t value) {
  kj::AutoCloseFd file(openat(control, name, O_WRONLY | O_CLOEXEC));
  auto text = std::to_string(value);
  return file.get() >= 0 &&
         ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
}

kj::AutoCloseFd fuseControls() {
  // Root has a view of its own that nobody else sees: not everywhere are they mounted.
  kj::AutoCloseFd made(fsopen("fusectl", FSOPEN_CLOEXEC));
  if (made.get() >= 0 && fsconfig(made, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) == 0) {
    int own = fsmount(made, FSMOUNT_CLOEXEC, 0);
    if (own >= 0) return kj::AutoCloseFd(own);
  }
  return kj::AutoCloseFd(open("/sys/fs/fuse/connections", O_PATH | O_DIRECTORY | O_CLOEXEC));
}

}  // namespace

void BackgroundRoom::changed(int32_t by) {
  waiting_ += static_cast<uint32_t>(by);
  auto bound = kBackgroundMax;
  while (bound < kBackgroundMax + 2 * waiting_ && bound < kBoundMax) bound *= 2;
  // Not down and up again with each.
  bool down = waiting_ == 0 || bound <= bound_ / 4;
  if (bound == bound_ || (bound < bound_ && !down)) return;
  bound_ = bound;
  KJ_IF_MAYBE(tell, tellKernel_) (*tell)(bound);
}

kj::Maybe<kj::AutoCloseFd> openFuseControl(uint32_t deviceMajor, uint32_t deviceMinor) {
  auto device = deviceMajor << 20 | deviceMinor;  // the kernel's own encoding
  auto controls = fuseControls();
  if (controls.get() < 0) return nullptr;
  kj::AutoCloseFd mine(
      openat(controls, std::to_string(device).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (mine.get() < 0) return nullptr;
  return kj::mv(mine);
}

void tellBackgroundBound(int control, uint32_t bound) {
  // From three quarters of it on the kernel reads less ahead.
  bool told = write(control, "congestion_threshold", bound / 4 * 3) &&
              write(control, "max_background", bound);
  if (!told)
    KJ_LOG(WARNING, "the kernel does not accept a new limit of background requests", bound);
}

}  // namespace dfs
