// Two walks: the first prunes the target, the second fills it. A changed file is replaced in one
// step, for which both versions must fit. If a quota refuses that although the result would fit,
// both walks are repeated, and the first then removes all changed files too: one may need the room
// that another gives up.

#include "fuse-client/paths/snapshot_restore.h"

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/snapshot_fit.h"
#include "fuse-client/vfs/past.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <set>

namespace dfs {
namespace {

class SnapshotRestorer {
 public:
  SnapshotRestorer(Tree& tree, TreeObserver& observer)
      : tree_(asNewProcess(tree)),
        vfs_(tree.vfs()),
        observer_(observer),
        descent_(tree_, observer),
        copier_(tree_, {.preserve = true, .ifTaken = IfTaken::DISPLACE}, descent_, observer) {}

  Task<Errno> run(HeldInode from, Spot to);

 private:
  enum class Round { FIRST, OVER_QUOTA, SECOND };
  using Source = std::optional<HeldInode>;  // none: the snapshot has nothing there
  struct Restored {
    FifoLock turn;
    InodeId ino;
  };

  Task<Errno> pruneAndFill(HeldInode from, Spot to);
  Task<Errno> prune(Source from, Spot to, std::string path);
  Task<Errno> pruneEntries(Source from, HeldInode to, std::string path);
  Task<Errno> fill(HeldInode from, Spot to, std::string path);
  Task<Errno> fillDirectory(HeldInode from, Spot to, std::string path);
  Task<Errno> fillOther(HeldInode from, Spot to, std::string path);
  Task<Errno> settleDirectory(HeldInode from, HeldInode to);
  Task<Outcome<HeldInode>> madeWritable(HeldInode directory);
  Task<Outcome<Spot>> current(Spot spot);

  Restored& restored(const HeldInode& from) { return restored_[vfs_.past().origin(from->ino)]; }
  bool isGatewayState(const Source& from, const HeldInode& to, const std::string& name) {
    return name == ".dfs" &&
           (to->ino == kRootInode || (from && vfs_.past().origin((*from)->ino) == kRootInode));
  }

  Tree tree_;
  Vfs& vfs_;
  TreeObserver& observer_;
  Descent descent_;
  Copier copier_;
  Round round_ = Round::FIRST;
  std::map<InodeId, Restored> restored_;  // by origin, which hard links share
  std::set<std::string> unpruned_;        // paths that have failed, and so are not filled
};

Task<Outcome<Spot>> SnapshotRestorer::current(Spot spot) {
  if (spot.name.empty()) {
    auto top = co_await tree_.refreshed(spot.directory);
    if (!top.ok()) co_return top.err();
    co_return Spot{*top, "", *top};
  }
  auto now = co_await tree_.spotIn(spot.directory, spot.name);
  if (now.ok() && now->inode && vfs_.past().isPlaceholder((*now->inode)->ino)) now->inode.reset();
  co_return kj::mv(now);
}

Task<Outcome<HeldInode>> SnapshotRestorer::madeWritable(HeldInode directory) {
  // For its owner, until settleDirectory().
  auto uid = tree_.caller().uid;
  SetAttr set;
  set.mode = true;
  set.to.mode = directory->mode | S_IRWXU;
  if (uid == 0 || uid != directory->uid || set.to.mode == directory->mode) co_return directory;
  auto attr = co_await vfs_.setattr(directory->ino, set, nullptr, tree_.caller());
  if (!attr.ok()) co_return attr.err();
  co_return directory.with(*attr);
}

Task<Errno> SnapshotRestorer::pruneEntries(Source from, HeldInode to, std::string path) {
  // By a whole listing: to a lookup, a snapshot that is removed meanwhile would seem empty.
  std::map<std::string, Source> wanted;
  if (from) {
    DirectoryReader reader(tree_, *from);
    for (;;) {
      auto page = co_await reader.next();
      if (!page.ok()) co_return page.err();
      if (page->empty()) break;
      for (auto& entry : *page) wanted.emplace(entry.name, entry.inode);
    }
  }
  auto directory = co_await madeWritable(to);
  if (!directory.ok()) co_return directory.err();
  auto visit = [this, &from, &directory, &wanted](const TreeEntry& entry,
                                                  const std::string& inner) -> kj::Promise<Errno> {
    if (isGatewayState(from, *directory, entry.name)) return Errno::OK;
    kj::Promise<Errno> pruning =
        prune(wanted[entry.name], {*directory, entry.name, entry.inode}, inner);
    return pruning.then([this, inner](Errno err) {
      if (err != Errno::OK) unpruned_.insert(inner);
      return err;
    });
  };
  co_return co_await descent_.through(*directory, path, visit);
}

Task<Errno> SnapshotRestorer::prune(Source from, Spot to, std::string path) {
  auto today = *to.inode;
  if (from && from->isDirectory() != today.isDirectory()) from.reset();
  if (today.isDirectory()) {
    auto err = co_await pruneEntries(from, today, path);
    if (err != Errno::OK || from) co_return err;
  } else if (from) {
    if (round_ == Round::FIRST || restored(*from).ino == today->ino ||
        isUnchangedSince(vfs_, **from, *today))
      co_return Errno::OK;
    if (from->isFile()) {
      auto replacement = co_await tree_.open(*from, O_RDONLY);
      if (!replacement.ok()) co_return replacement.err();
    }
  }
  auto err = co_await tree_.remove(to);
  if (err == Errno::OK && !from) observer_.pruned(path);
  co_return err == Errno::NO_ENT ? Errno::OK : err;
}

Task<Errno> SnapshotRestorer::fillOther(HeldInode from, Spot to, std::string path) {
  auto& first = restored(from);
  auto turn = co_await first.turn.alone();
  if (to.inode) {
    if (!first.ino && isUnchangedSince(vfs_, *from, **to.inode)) first.ino = (*to.inode)->ino;
    if (first.ino == (*to.inode)->ino) co_return Errno::OK;
  }
  if (first.ino) {
    auto link = [this, &first, &to](const std::string& name) {
      return vfs_.link(first.ino, to.directory->ino, name, tree_.caller());
    };
    auto linked = co_await makeInPlace(tree_, to, link);
    if (linked.ok()) observer_.done(path);
    if (linked.err() != Errno::X_DEV) co_return linked.err();  // else a quota separates the names
  }
  auto made = co_await copier_.nonDirectory(from, to);
  if (!made.ok()) co_return made.err();
  if (!first.ino) first.ino = made->ino;
  observer_.done(path);
  co_return co_await mirrorAttributes(tree_, *from, *made);
}

Task<Errno> SnapshotRestorer::settleDirectory(HeldInode from, HeldInode to) {
  auto today = co_await vfs_.getattr(to->ino);
  if (!today.ok() || isUnchangedSince(vfs_, *from, *today)) co_return today.err();
  auto err = co_await mirrorAttributes(tree_, *from, *today);
  if (err == Errno::OK) err = co_await preserve(tree_, *from, *today);
  co_return err == Errno::PERM ? Errno::OK : err;  // it is another user's
}

Task<Errno> SnapshotRestorer::fillDirectory(HeldInode from, Spot to, std::string path) {
  auto err = co_await tree_.may(*from, kToRead | kToSearch);
  if (err != Errno::OK) co_return err;
  if (!to.inode) {
    auto made = co_await copier_.emptyDirectory(*from, to);
    if (!made.ok()) co_return made.err();
    to.inode = *made;
    observer_.done(path);
  } else if (!to.inode->isDirectory()) {
    co_return Errno::NOT_DIR;
  } else if (copier_.wouldExpose(*from, **to.inode)) {
    auto closed = *from;
    closed.mode |= S_IRWXU;
    err = co_await preserve(tree_, closed, **to.inode);
    if (err != Errno::OK) co_return err;
  }
  auto visit = [this, &from, &to](const TreeEntry& entry,
                                  const std::string& inner) -> kj::Promise<Errno> {
    if (isGatewayState(from, *to.inode, entry.name)) return Errno::OK;
    return fill(entry.inode, {*to.inode, entry.name, std::nullopt}, inner);
  };
  err = co_await descent_.through(from, path, visit);
  if (err != Errno::OK) co_return err;
  co_return co_await settleDirectory(from, *to.inode);
}

Task<Errno> SnapshotRestorer::fill(HeldInode from, Spot to, std::string path) {
  if (round_ == Round::OVER_QUOTA || unpruned_.contains(path)) co_return Errno::OK;
  auto spot = co_await current(to);
  if (!spot.ok()) co_return spot.err();
  observer_.begins(path, *from);
  auto work = from.isDirectory() ? fillDirectory(from, *spot, path) : fillOther(from, *spot, path);
  auto err = co_await kj::mv(work);
  if (err != Errno::QUOTA || round_ == Round::SECOND) co_return err;
  round_ = Round::OVER_QUOTA;
  co_return Errno::OK;
}

Task<Errno> SnapshotRestorer::pruneAndFill(HeldInode from, Spot to) {
  auto spot = co_await current(to);
  if (!spot.ok()) co_return spot.err();
  if (!from.isDirectory() || (spot->inode && !spot->inode->isDirectory())) co_return Errno::NOT_DIR;
  auto err = Errno::OK;
  if (spot->inode) err = co_await pruneEntries(from, *spot->inode, "");
  if (err == Errno::OK) err = co_await fill(from, to, "");
  if (err == Errno::OK) err = co_await tree_.sync(to.directory);
  co_return err;
}

Task<Errno> SnapshotRestorer::run(HeldInode from, Spot to) {
  auto err = co_await pruneAndFill(from, to);
  if (err == Errno::OK && round_ == Round::OVER_QUOTA) {
    round_ = Round::SECOND;
    if (!unpruned_.empty()) err = Errno::QUOTA;  // their room cannot be counted on
    if (err == Errno::OK && to.inode) err = co_await checkSnapshotFits(tree_, from, *to.inode);
    if (err == Errno::OK) err = co_await pruneAndFill(from, to);
  }
  descent_.note("", err);
  co_return descent_.firstError();
}

}  // namespace

Task<Errno> restoreSnapshot(Tree& tree, HeldInode from, Spot to, TreeObserver& observer) {
  SnapshotRestorer restorer(tree, observer);
  co_return co_await restorer.run(from, to);
}

}  // namespace dfs
