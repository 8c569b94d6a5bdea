#include "nameserver/meta/policy.h"

#include "nameserver/meta/snapshots/offsite_table.h"

#include <algorithm>
#include <set>

namespace dfs::meta {
namespace {

Errno refuseAtBorder(Context& c, InodeId target) {
  // Only its receiver gets past the seal of a mirror.
  return c.acknowledged || isInMirror(c.store, target) ? Errno::OK : Errno::X_DEV;
}

bool mayBeNamedUnder(Store& store, const Inode& inode, StoragePolicy policy) {
  if (inode.nlink != 0) return std::ranges::count(policiesOfNames(store, inode.ino), policy) != 0;
  // A policy that was set or changed while the file was being written treats it as an existing one.
  auto origin = orphanPolicy(store, inode.ino);
  return !origin || origin->policy == policy ||
         nearestPolicy(store, origin->directory).policy == policy;
}

}  // namespace

Errno applySetPolicy(Context& c, schema::SetPolicy::Reader r) {
  if (!c.store.supports(Feature::STORAGE_CLASSES)) return Errno::NOT_SUP;
  auto directory = searchDirectory(c, InodeId(r.getDirectory()));
  if (!directory.ok()) return directory.err();
  std::optional<StoragePolicy> policy;
  if (r.hasPolicy()) policy = dfs::fromWire(r.getPolicy());
  bool knowsCold = c.store.supports(Feature::COLD_DATA);
  auto coldBefore = coldRuleIn(c.store, directory->ino);
  auto cold = knowsCold && policy && r.hasCold() ? dfs::fromWire(r.getCold()) : coldBefore;
  if ((policy && !policy->isValid()) || !cold.isValid()) return Errno::INVAL;
  if (policy == ownPolicy(c.store, directory->ino) && cold == coldBefore)
    return Errno::OK;  // as after a lost reply
  if (r.hasExpected() && dfs::fromWire(r.getExpected()) != policyOf(c.store, directory->ino))
    return Errno::CHANGED;
  if (knowsCold && r.hasExpectedCold() && dfs::fromWire(r.getExpectedCold()) != coldBefore)
    return Errno::CHANGED;
  auto err = setOwnPolicy(c.store, directory->ino, policy);
  if (err == Errno::OK && policy) setOwnColdRule(c.store, directory->ino, cold);
  return err;
}

bool changesPolicy(Store& store, InodeId moved, InodeId from, InodeId to) {
  if (from == to || policyCount(store) == 0 || ownPolicy(store, moved)) return false;
  return nearestPolicy(store, from).policy != nearestPolicy(store, to).policy;
}

bool isInMirror(Store& store, InodeId ino) {
  return mirrorOver(store, ino).has_value();
}

Errno checkMovePolicy(Context& c, InodeId moved, InodeId from, InodeId to) {
  if (c.acknowledged || !changesPolicy(c.store, moved, from, to)) return Errno::OK;
  return refuseAtBorder(c, to);
}

Errno checkLinkPolicy(Context& c, const Inode& inode, InodeId to) {
  if (!hasHadPolicies(c.store)) return Errno::OK;
  if (mayBeNamedUnder(c.store, inode, nearestPolicy(c.store, to).policy)) return Errno::OK;
  return refuseAtBorder(c, to);
}

Errno checkClonePolicy(Context& c, const Inode& to, const std::vector<IndexedRow>& rows) {
  if (!hasHadPolicies(c.store)) return Errno::OK;
  auto policy = policyOf(c.store, to.ino);
  std::set<ChainId> chains;
  for (auto& one : rows) chains.insert(one.row.block.chain());
  for (auto id : chains) {
    if (!policy.accepts(poolOf(c.store, id))) return refuseAtBorder(c, to.ino);
  }
  return Errno::OK;
}

}  // namespace dfs::meta
