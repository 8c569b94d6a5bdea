#include "nameserver/session/calls/lease_grants.h"

namespace dfs {

void LeaseGrants::grant(SessionId id, InodeId ino, schema::Grant::Builder to) {
  if (leases_.table().holder(ino) != id) grantCount_ += 1;
  to.setSequence(leases_.table().grant(ino, id));
  leases_.noteGranted(ino, id);  // also after an offer: only now may the data change
  to.setLease(schema::Lease::EXCLUSIVE);
  to.setView(queries_.viewVersion());
  toWire(stamper_.now(), to.initNow());
}

bool LeaseGrants::mayGrantToCreator(SessionId id, const InodeAttr& attr) {
  auto session = sessions_.find(id);
  bool wanted =
      attr.kind != schema::Kind::DIRECTORY || (session != nullptr && session->ownsDirectories);
  // A retried create may come late, when others already use the inode (X1).
  return wanted && leases_.table().mayGrant(attr.ino, id) && mayGrantUnasked(id, attr);
}

uint64_t LeaseGrants::offer(SessionId id, const InodeAttr& attr, schema::Attr::Builder replied) {
  // Every path begins at the root, where all other clients would wait for a holder that has died.
  if (attr.ino == kRootInode && sessions_.all().size() > 1) return 0;
  auto session = sessions_.find(id);
  if (session != nullptr && session->restrictions && !session->ownsDirectories) return 0;
  if (!mayGrantUnasked(id, attr)) return 0;
  replied.setQuota(quotas_.quotaOf(attr.ino).value);
  describePolicy(attr.ino, replied);
  return leases_.table().offer(attr.ino, id);
}

bool LeaseGrants::mayGrantUnasked(SessionId id, const InodeAttr& attr) {
  bool isFile = attr.kind == schema::Kind::FILE;
  if ((!isFile && attr.kind != schema::Kind::DIRECTORY) || attr.nlink == 0) return false;
  // The holder would predict the wrong quota for a new subdirectory (Q10).
  if (auto store = queries_.store(); !isFile && meta::hasDefaultQuota(store, attr.ino))
    return false;
  if (caches_.watches().watchedByOther(id, attr.ino) || barrier_.blocks(attr.ino)) return false;
  if (queries_.isSealedFor(attr.ino, id)) return false;
  auto confinement = confinementOf(id);
  if (confinement && !confinement->mayHold(attr.ino)) return false;
  return !lacksReservations(id, attr.ino);
}

bool LeaseGrants::lacksReservations(SessionId id, InodeId file) {
  auto session = sessions_.find(id);
  return session != nullptr && session->restrictions && quotas_.forbidsFilling(file);
}

void LeaseGrants::describeWithoutQuota(const InodeAttr& attr, schema::Attr::Builder to) {
  toWire(attr, to);
  if (attr.kind == schema::Kind::FILE) leases_.describeVersion(attr.ino, to.initDataVersion());
}

void LeaseGrants::describePolicy(InodeId ino, schema::Attr::Builder to, meta::PolicyCache* cache) {
  auto store = queries_.store();
  if (auto policy = meta::policyOf(store, ino, cache); !policy.isDefault())
    toWire(policy, to.initPolicy());
}

void LeaseGrants::describe(const InodeAttr& attr, schema::Attr::Builder to) {
  describeWithoutQuota(attr, to);
  if (!leases_.table().holder(attr.ino)) return;
  to.setQuota(quotas_.quotaOf(attr.ino).value);
  describePolicy(attr.ino, to);
}

void LeaseGrants::describeEntry(const InodeAttr& attr, schema::Attr::Builder to,
                                meta::Inherited<InodeId>& quotas, meta::PolicyCache& policies) {
  describeWithoutQuota(attr, to);
  if (!leases_.table().holder(attr.ino)) return;
  describePolicy(attr.ino, to, &policies);
  if (!quotas_.anyQuotas()) return;
  auto store = queries_.store();
  auto charged = attr.kind == schema::Kind::DIRECTORY ? attr.ino : meta::countedIn(store, attr.ino);
  auto nearest = [&](InodeId at, InodeId above) {
    return meta::quotaOn(store, at) ? quotas_.quotaOf(at) : above;
  };
  to.setQuota(quotas.of(store, charged, nearest).value);
}

}  // namespace dfs
