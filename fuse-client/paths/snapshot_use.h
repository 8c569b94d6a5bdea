#pragma once
// Pins a snapshot while something is copied from it (F7).
//
// Thread: the loop's. Owner: the work; it outlives its promises, and the host outlives it.
// Invariant: the pin is released however the work ends; if the process dies, it expires.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

class SnapshotUse {
 public:
  explicit SnapshotUse(const Tree& tree) : host_(tree.host()), caller_(tree.caller()) {}
  ~SnapshotUse() noexcept;  // releases in the background
  KJ_DISALLOW_COPY(SnapshotUse);

  Task<Errno> begin(HeldInode source, InodeId rollsBack = {});  // as in Snapshots::newPin()
  // Call it once. It does nothing outside snapshots.
  // STALE: the snapshot was removed. BUSY: too many pins.
  kj::Promise<void> end();  // afterwards the snapshot can be removed
  std::optional<Time> taken() const { return taken_; }

 private:
  Task<void> renew();

  TreeHost& host_;
  const Caller caller_;
  std::optional<Time> taken_;
  kj::Own<SnapshotPin> pin_;
  kj::Promise<void> renewing_ = nullptr;
};

}  // namespace dfs
