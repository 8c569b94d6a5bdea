#pragma once
// Chooses the data version that clients are told, so that it outlasts this leader where the log proves that (V13).
//
// Thread: the loop's. Owner: LeaseService, for one term.
// Invariant: a file that may have a writer has the leader's count (DataVersions), which is stored when that writer's record is removed.
// Any other has its stored count. Without a data epoch, all versions are the leader's and contain its term.

#include "nameserver/meta/queries.h"
#include "nameserver/session/base/holders.h"
#include "nameserver/session/leases/data_versions.h"
#include "nameserver/session/leases/lease_table.h"

#include <cstdint>
#include <set>

namespace dfs {

class DurableVersions {
 public:
  DurableVersions(Queries& queries, Holders& holders, LeaseTable& leases, DataVersions& versions);
  KJ_DISALLOW_COPY(DurableVersions);

  void toWire(InodeId ino, schema::DataVersion::Builder to);
  void leaseEnded(InodeId ino);
  void tick();  // throws, to end the term, before its counts are used up

 private:
  void followEpoch();

  Queries& queries_;
  Holders& holders_;
  LeaseTable& leases_;
  DataVersions& versions_;
  uint64_t epoch_;
  std::set<InodeId> olderLeases_;
  // They may have begun in another epoch. Each commit gives the holder's pages the newest version, also those whose bytes were given up,
  // so the version moves when such a lease ends.
};

}  // namespace dfs
