#pragma once
// Pins a snapshot while something is copied from it (F7).
//
// Thread: the loop's. Owner: the operation. The object outlives its promises, and the TreeHost
// outlives it.
// Invariant: the pin is released however the operation ends. If the process dies, the pin expires.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

class SnapshotUse {
 public:
  explicit SnapshotUse(const Tree& tree) : host_(tree.host()), caller_(tree.caller()) {}
  ~SnapshotUse() noexcept;  // Releases the pin in the background.
  KJ_DISALLOW_COPY(SnapshotUse);

  Task<Errno> begin(HeldInode source, InodeId rollsBack = {});
  // Pins the snapshot that contains `source`, or does nothing if `source` is in none. Call it once.
  // The arguments are those of Snapshots::newPin(). Fails with STALE if the snapshot was removed,
  // and with BUSY if there are too many pins.
  kj::Promise<void> end();  // Releases the pin, so that the snapshot can be removed.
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
