#include "common/storage/ballast.h"

#include "common/storage/disk_shares.h"

#include <kj/debug.h>

namespace dfs {
namespace {

constexpr uint64_t kPlenty = 8;  // times its size must be free before it takes any
constexpr uint64_t kTryMs = 100;

}  // namespace

Ballast::Ballast(Env& env) : env_(env) {
  auto space = env.disk.space();
  if (space.ok()) bytes_ = heldOf(space->totalBytes);
}

Task<void> Ballast::hold() {
  auto space = env_.disk.space();
  if (busy_ || waiting_ > 0 || !space.ok()) co_return;
  busy_ = true;
  KJ_DEFER(busy_ = false);
  if (held_) {
    auto size = file_->size();
    auto lent = std::min(bytes_ - std::min(size, bytes_), space->freeBytes);
    if (lent > 0) (void)co_await file_->allocate(size, lent);  // or next time
    co_return;
  }
  if (file_.get() == nullptr) {
    auto opened = co_await env_.disk.open("ballast", OpenMode::CREATE);
    if (!opened.ok()) co_return;  // no room for a name: next time
    file_ = kj::mv(*opened);
  }
  if (file_->size() < bytes_) {
    held_ = file_->size() > 0;  // the rest was lent
    if (held_ || space->freeBytes < kPlenty * bytes_) co_return;
    auto err = co_await file_->allocate(0, bytes_);
    if (err != Errno::OK) {
      // Part of it may be there. What this says does not matter: it is tried again.
      (void)co_await file_->truncate(0);
      co_return;
    }
  }
  held_ = true;
}

Task<void> Ballast::lend(uint64_t bytes) {
  if (!held_ || busy_) co_return;
  busy_ = true;
  KJ_DEFER(busy_ = false);
  (void)co_await file_->truncate(file_->size() - std::min(file_->size(), bytes));
}

Task<void> Ballast::drop() {
  if (!held_ || busy_) co_return;
  held_ = false;
  busy_ = true;
  KJ_DEFER(busy_ = false);
  KJ_LOG(WARNING, "the disk is full: the reserved space is released until there is room again",
         bytes_);
  auto err = co_await file_->truncate(0);
  if (err != Errno::OK) KJ_LOG(WARNING, "the reserved disk space cannot be released", nameOf(err));
}

kj::Promise<Errno> Ballast::insist(kj::Function<kj::Promise<Errno>()> write) {
  return tryOn(kj::mv(write));
}

Task<Errno> Ballast::tryOn(kj::Function<kj::Promise<Errno>()> write) {
  auto err = co_await write();
  if (err != Errno::NO_SPACE) co_return err;
  if (waiting_++ == 0) {
    KJ_LOG(WARNING, "the disk is full, reserve included: waiting for free space");
  }
  KJ_DEFER(--waiting_);
  co_await drop();
  for (;;) {
    err = co_await write();
    if (err != Errno::NO_SPACE) co_return err;
    co_await env_.clock.sleep(kTryMs);
  }
}

}  // namespace dfs
