#pragma once
// Finds the inodes that a client's command brings under another storage policy. Their leases still
// name the old policy (J4).
//
// Thread: the loop's. Functions of the applied state.

#include "common/base/storage_policy.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

std::vector<InodeId> movedAcrossPolicies(Queries& queries, schema::Command::Reader command);
// Returns the inodes whose policy a rename into a mirror changes. The state machine refuses any
// other rename of that kind. These trees are drained of leases beforehand.

class RelinkedFiles {
  // A file's policy follows from all its names. The lease holder may be waiting for the command
  // that adds or removes a name, so the lease is recalled only after that command.
 public:
  void add(Queries& queries, schema::Command::Reader command);
  // Call this before the command is applied.
  void recallChanged(Queries& queries, LeaseService& leases);
  // Call this after the commands are applied.

 private:
  std::vector<std::pair<InodeId, StoragePolicy>> files_;
};

}  // namespace dfs
