#include "tools/gateway/routes/draft.h"

namespace dfs::gateway {
namespace {

constexpr uint64_t kPromptMs = 900;  // less than any --patience

Task<void> syncAndClose(Clock& clock, OpenFile file) {
  // An error that comes at once is the file's own, and stays. After a wait, servers are away.
  for (;;) {
    auto beganMs = clock.bootMs();
    auto err = co_await file.sync();
    if (err != Errno::IO || clock.bootMs() - beganMs < kPromptMs) co_return;
  }
}

}  // namespace

Draft::~Draft() noexcept(false) {
  if (!saved_) host_.inBackground(syncAndClose(host_.env().clock, kj::mv(file_)));
}

}  // namespace dfs::gateway
