#pragma once
// Which inodes a client's command brings under another storage policy. Their leases name the old one (J4).
//
// Thread: the loop's. Functions of the applied state.

#include "common/base/storage_policy.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

std::vector<InodeId> movedAcrossPolicies(Queries& queries, schema::Command::Reader command);
// By a rename that the state machine will not refuse for that. These trees are drained beforehand.

class RelinkedFiles {
  // A file's policy follows from all its names. The holder may be waiting for the command that adds
  // or removes one, so it is recalled afterwards.
 public:
  void add(Queries& queries, schema::Command::Reader command);  // before it is applied
  void recallChanged(Queries& queries, LeaseService& leases);   // afterwards

 private:
  std::vector<std::pair<InodeId, StoragePolicy>> files_;
};

}  // namespace dfs
