#pragma once
// Chooses the data version that clients are told, so that the version stays valid under later
// leaders wherever the log proves that the data has not changed (V13).
//
// Thread: the loop's. Owner: LeaseService, for one term.
// Invariant: a file that may have a writer has the leader's count (DataVersions), which is stored
// when that writer's record is removed. Any other file has its stored count. Without a data epoch,
// all versions are the leader's and contain its term.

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
  void tick();  // Throws, to end the term, before the term's version counts are used up.

 private:
  void followEpoch();

  Queries& queries_;
  Holders& holders_;
  LeaseTable& leases_;
  DataVersions& versions_;
  uint64_t epoch_;
  std::set<InodeId> olderLeases_;
  // The leases that may have begun in another data epoch. Each commit gives the holder's cached
  // pages the newest version, even pages whose bytes were discarded, so the version advances when
  // such a lease ends.
};

}  // namespace dfs
