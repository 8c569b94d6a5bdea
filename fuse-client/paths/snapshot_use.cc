#include "fuse-client/paths/snapshot_use.h"

#include "common/base/limits.h"

namespace dfs {

SnapshotUse::~SnapshotUse() noexcept {
  if (pin_.get() != nullptr) host_.inBackground(kj::evalNow([this]() { return end(); }));
}

Task<Errno> SnapshotUse::begin(HeldInode source, InodeId rollsBack) {
  pin_ = host_.vfs().snapshots().newPin(source->ino, caller_, rollsBack);
  if (pin_.get() == nullptr) co_return Errno::OK;
  auto taken = co_await pin_->acquire();
  if (taken.err() == Errno::NO_ENT) co_return Errno::STALE;
  if (taken.err() == Errno::OVERFLOW) co_return Errno::BUSY;
  if (!taken.ok()) co_return taken.err();
  taken_ = *taken;
  renewing_ = renew();
  co_return Errno::OK;
}

Task<void> SnapshotUse::renew() {
  // If the snapshot is removed by force, reading it fails, and the work reports that.
  for (;;) {
    co_await host_.env().clock.sleep(kSnapshotPinRenewMs);
    auto renewed = co_await pin_->acquire();
    if (renewed.err() == Errno::NO_ENT) co_return;
  }
}

kj::Promise<void> SnapshotUse::end() {
  renewing_ = nullptr;
  if (pin_.get() == nullptr) return kj::READY_NOW;
  auto released = pin_->release();
  return host_.toTheEnd(released.attach(kj::mv(pin_))).ignoreResult();
}

}  // namespace dfs
