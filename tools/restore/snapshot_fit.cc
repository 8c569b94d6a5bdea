#include "tools/restore/snapshot_fit.h"

#include "fuse-client/paths/descent.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "fuse-client/vfs/snapshots.h"

#include <map>
#include <set>

namespace dfs {
namespace {

class SnapshotSizer {
 public:
  SnapshotSizer(Tree& tree, const std::vector<DirectoryUsage>& quotas)
      : vfs_(tree.vfs()), past_(tree.vfs().past()), descent_(tree, silent_) {
    for (auto& quota : quotas) {
      if (!quota.limit.isZero()) limits_["/" + quota.path] = quota.limit;
      if (!quota.eachLimit.isZero())
        defaults_[quota.path.empty() ? "" : "/" + quota.path] = quota.eachLimit;
    }
  }

  Task<Errno> add(HeldInode inode, std::string path, std::string quota) {
    // QUOTA: an inner one is too small. A hard link across a border is restored as a copy.
    if (!inode.isDirectory()) {
      if (inode->nlink <= 1 || linked_.emplace(quota, past_.origin(inode->ino)).second)
        total_ = total_ + Usage{inode.isFile() ? inode->allocated : 0, 1};
      co_return Errno::OK;
    }
    total_.inodes += !path.empty();
    auto before = total_;
    auto inherited = defaults_.find(path.substr(0, path.rfind('/')));
    if (!path.empty() && !limits_.contains(path) && inherited != defaults_.end()) {
      // It will be created, and limited as by QuotaOverrides.
      auto old =
          co_await vfs_.snapshots().settingsOf(past_.origin(inode->ino), inode->btime, vfs_.root());
      limits_[path] = old.ok() && !old->limit.isZero() ? old->limit : inherited->second;
    }
    if (limits_.contains(path)) quota = path;
    auto visit = [this, &quota](const TreeEntry& entry,
                                const std::string& inner) -> kj::Promise<Errno> {
      return add(entry.inode, inner, quota);
    };
    auto err = co_await descent_.through(inode, path, visit);
    bool isOver = limits_.contains(path) && exceeds(total_.less(before), limits_[path]);
    co_return isOver ? Errno::QUOTA : err;
  }
  Usage total() const { return total_; }

 private:
  Vfs& vfs_;
  Past& past_;
  TreeObserver silent_;
  Descent descent_;
  std::map<std::string, Usage> limits_, defaults_;
  std::set<std::pair<std::string, InodeId>> linked_;
  Usage total_;
};

Task<Errno> checkEnclosingQuotas(Tree& tree, HeldInode directory, Usage removed, Usage added) {
  auto& vfs = tree.vfs();
  for (;;) {
    auto own = co_await vfs.quotas().usage(directory->ino, Quotas::Freshness::COMMITTED);
    if (!own.ok()) co_return own.err();
    if (exceeds(own->used.less(removed) + added, own->limit)) co_return Errno::QUOTA;
    if (directory->ino == vfs.root()) break;
    auto parent = co_await hold(tree.host(), vfs.lookup(directory->ino, ".."));
    if (!parent.ok()) co_return parent.err();
    if ((*parent)->ino == directory->ino) break;
    directory = *parent;
  }
  // Of those above a mounted subtree, only the remaining room is known.
  auto stat = co_await vfs.statfs(directory->ino);
  if (!stat.ok() || !stat->quota) co_return stat.err();
  bool fits = Usage{stat->bytesInQuota, stat->inodesFree}.covers(added.less(removed));
  co_return fits ? Errno::OK : Errno::QUOTA;
}

}  // namespace

Task<Errno> checkSnapshotFits(Tree& tree, HeldInode from, HeldInode to) {
  auto inner = co_await tree.vfs().quotas().listWithDefaults(to->ino, tree.caller());
  if (!inner.ok()) co_return inner.err();
  SnapshotSizer sizer(tree, *inner);
  auto err = co_await sizer.add(from, "", "");
  if (err != Errno::OK) co_return err;
  auto today = co_await tree.vfs().quotas().usage(to->ino, Quotas::Freshness::CURRENT);
  if (!today.ok()) co_return today.err();
  co_return co_await checkEnclosingQuotas(tree, to, today->used, sizer.total());
}

}  // namespace dfs
