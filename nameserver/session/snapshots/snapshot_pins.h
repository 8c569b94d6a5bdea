#pragma once
// Grants pins on snapshots, and ends those whose client is gone (F7).
//
// Thread: the loop's. Owner: SnapshotService, for one term.
// Invariants:
//   1. A pin is committed before it is granted, so every later leader knows it.
//   2. A pin is tied to a connection, not to a session: a suspended command loses its session as
//      soon as the next scheduled snapshot recalls its leases.

#include "nameserver/meta/snapshots/snapshot_holds.h"
#include "nameserver/session/base/stamper.h"
#include "nameserver/session/base/tree_requests.h"

#include <kj/refcount.h>
#include <rpc-schema/namespace.capnp.h>

namespace dfs {

class SnapshotPins {
 public:
  SnapshotPins(Env& env, Queries& queries, Stamper& stamper, TreeRequests& requests)
      : env_(env), queries_(queries), stamper_(stamper), requests_(requests) {}
  KJ_DISALLOW_COPY(SnapshotPins);

  Task<Errno> pin(TreeClient client, schema::Session::ChangeSnapshotsParams::Reader params,
                  schema::Session::ChangeSnapshotsResults::Builder results);
  // Also renews a pin. Fails with NO_ENT or ACCESS if the machine cannot see the snapshot, and with
  // OVERFLOW if there are too many pins.
  Task<Errno> unpin(meta::PinId id);
  Task<void> settle();  // Waits until all unpins that are in the log have been applied.
  Task<bool> expire();  // Call this every few seconds. Always returns false.

  bool isInUse(uint64_t snapshot);

 private:
  struct Lease {
    meta::SnapshotOwner user;
    uint64_t renewedMs = 0;
    uint64_t expiresMs = 0;
    kj::Own<kj::Refcounted> handles = kj::refcounted<kj::Refcounted>();
    // Each PinHandle that was given to a client holds a reference to this.
  };

  Task<Errno> proposeUnpin(meta::PinId id);
  bool hasRoomFor(meta::SnapshotOwner user) const;

  Env& env_;
  Queries& queries_;
  Stamper& stamper_;
  TreeRequests& requests_;
  std::map<meta::PinId, Lease> leases_;
};

}  // namespace dfs
