#pragma once
// Decides whether a reply may carry an exclusive lease, and fills in what its holder relies on.
// Nothing here waits.
//
// Thread: the loop's. Owner: Sessions, for one term.
// Invariant: no lease is granted unasked while another client may cache the inode (M1), in a tree
// that is being drained (F3) or is sealed (E3), or to a client that lacks the quota reservations
// for it (Q5).

#include "nameserver/meta/policy_records.h"
#include "nameserver/session/leases/client_caches.h"
#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/quotas/quota_admission.h"

namespace dfs {

class LeaseGrants {
 public:
  LeaseGrants(Queries& queries, Stamper& stamper, SessionTable& sessions, LeaseService& leases,
              ClientCaches& caches, LeaseBarrier& barrier, QuotaAdmission& quotas)
      : queries_(queries),
        stamper_(stamper),
        sessions_(sessions),
        leases_(leases),
        caches_(caches),
        barrier_(barrier),
        quotas_(quotas) {}
  KJ_DISALLOW_COPY(LeaseGrants);

  void grant(SessionId id, InodeId ino, schema::Grant::Builder to);
  // REQUIRES: the same as LeaseTable::grant().

  bool mayGrantToCreator(SessionId id, const InodeAttr& attr);
  uint64_t offer(SessionId id, const InodeAttr& attr, schema::Attr::Builder replied);
  // Offers a lease that the client did not wait for (D6). Returns the lease's sequence number, or 0
  // if the client gets no lease.

  bool lacksReservations(SessionId id, InodeId file);
  // Returns whether the session lacks quota reservations for the file, and so must not hold its
  // lease (Q5).

  void describe(const InodeAttr& attr, schema::Attr::Builder to);
  // Writes the attributes with the data version and, while the inode is leased, with its quota and
  // policy.

  void describeEntry(const InodeAttr& attr, schema::Attr::Builder to,
                     meta::Inherited<InodeId>& quotas, meta::PolicyCache& policies);
  // Like describe(), but with caches, for many inodes that have names.
  std::optional<Confinement> confinementOf(SessionId id) { return leases_.confinementOf(id); }
  uint64_t grantCount() const { return grantCount_; }

 private:
  void describeWithoutQuota(const InodeAttr& attr, schema::Attr::Builder to);
  void describePolicy(InodeId ino, schema::Attr::Builder to, meta::PolicyCache* cache = nullptr);
  bool mayGrantUnasked(SessionId id, const InodeAttr& attr);

  Queries& queries_;
  Stamper& stamper_;
  SessionTable& sessions_;
  LeaseService& leases_;
  ClientCaches& caches_;
  LeaseBarrier& barrier_;
  QuotaAdmission& quotas_;
  uint64_t grantCount_ = 0;
};

}  // namespace dfs
