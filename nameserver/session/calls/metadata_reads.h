#pragma once
// The RPCs that read names and attributes. Each recalls the leases that could hide a change,
// confirms leadership (S4, S11), and then builds its reply without another wait.
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.

#include "nameserver/session/base/orphan_pins.h"
#include "nameserver/session/calls/lease_grants.h"
#include "nameserver/session/calls/listing_replies.h"
#include "nameserver/session/leases/writer_reports.h"

namespace dfs {

class MetadataReads {
 public:
  using Rpc = schema::Session;

  MetadataReads(Queries& queries, Replicator& replicator, GracePeriod& grace, OrphanPins& pins,
                LeaseTable& leases, ClientCaches& caches, LeaseGrants& grants,
                WriterReports& reports)
      : queries_(queries),
        replicator_(replicator),
        grace_(grace),
        pins_(pins),
        leases_(leases),
        caches_(caches),
        grants_(grants),
        reports_(reports) {}
  KJ_DISALLOW_COPY(MetadataReads);

  Task<Errno> lookup(CallOrigin caller, Rpc::LookupParams::Reader params,
                     Rpc::LookupResults::Builder results);
  Task<Errno> getattr(CallOrigin caller, Rpc::GetattrParams::Reader params,
                      Rpc::GetattrResults::Builder results);
  Task<Errno> readdir(CallOrigin caller, Rpc::ReaddirParams::Reader params,
                      Rpc::ReaddirResults::Builder results, uint32_t preferredMax = UINT32_MAX);
  Task<Errno> listTrees(CallOrigin caller, Rpc::ListTreesParams::Reader params,
                        Rpc::ListTreesResults::Builder results,
                        uint32_t preferredMax = UINT32_MAX);
  // Unlike the other reads, this recalls no lease.

  Task<Errno> readlink(CallOrigin caller, Rpc::ReadlinkParams::Reader params,
                       Rpc::ReadlinkResults::Builder results);
  Task<Errno> getxattr(CallOrigin caller, Rpc::GetxattrParams::Reader params,
                       Rpc::GetxattrResults::Builder results);
  Task<Errno> listxattr(CallOrigin caller, Rpc::ListxattrParams::Reader params,
                        Rpc::ListxattrResults::Builder results);

 private:
  enum class Aspect { ATTRIBUTES, CONTENTS };
  Errno mayRead(CallOrigin caller, InodeId ino, Aspect aspect);
  // Fails with STALE if the caller has disclaimed the orphan (G4), and with BUSY if the inode is in
  // a mirror that is being updated.

  Task<bool> replyWithReport(CallOrigin caller, InodeId ino, Rpc::GetattrResults::Builder results);
  // Replies with the attributes that the lease holder reports. Yields false if the lease has to be
  // recalled instead (G15).

  Task<kj::Own<LeaseTable::Hold>> replyWithLateReport(CallOrigin caller, InodeId ino,
                                                      Rpc::GetattrResults::Builder results);
  // Repeats replyWithReport() until it succeeds, and then yields null. It runs beside a recall that
  // may never end (G17).

  kj::Promise<void> preempt(SessionId id, std::vector<Touched> cached);
  // Invalidates these entries in other sessions' caches, for a session that removes a tree (D7).

  Errno replyFound(SessionId id, InodeId ino, Rpc::LookupParams::Reader params,
                   Rpc::LookupResults::Builder results);

  Queries& queries_;
  Replicator& replicator_;
  GracePeriod& grace_;
  OrphanPins& pins_;
  LeaseTable& leases_;
  ClientCaches& caches_;
  LeaseGrants& grants_;
  WriterReports& reports_;
  ListingReplies listings_{queries_, leases_, caches_, grants_};
};

}  // namespace dfs
