#include "fuse-client/paths/quota_overrides.h"

#include "fuse-client/vfs/quotas.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

Task<bool> QuotaOverrides::hasDefault(InodeId directory) {
  if (withoutDefault_.contains(directory)) co_return false;
  auto usage = co_await tree_.vfs().quotas().usage(directory, Quotas::Freshness::COMMITTED);
  if (usage.ok() && !usage->eachLimit.isZero()) co_return true;
  withoutDefault_.insert(directory);
  co_return false;
}

Task<void> QuotaOverrides::restore(InodeId parent, InodeId created, InodeId former,
                                   Time formerCreated) {
  withoutDefault_.insert(created);
  bool isLimited = co_await hasDefault(parent);
  if (!isLimited) co_return;
  auto& vfs = tree_.vfs();
  auto old = co_await vfs.snapshots().settingsOf(former, formerCreated, vfs.root());
  if (old.ok() && !old->limit.isZero())
    co_await vfs.quotas().set(created, old->limit, tree_.caller());
}

}  // namespace dfs
