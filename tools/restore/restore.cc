// Restoring is copying out of the past. What `rm -r` has taken went piece by piece, so it is put
// together from the entries of the trash rather than read at one moment.

#include "tools/restore/restore.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/history.h"
#include "fuse-client/paths/snapshot_use.h"
#include "tools/restore/last_removal.h"
#include "tools/restore/restore_target.h"

#include <algorithm>

namespace dfs {
namespace {

std::string withoutLastSlashes(const std::string& path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

class Restorer {
 public:
  Restorer(Tree& tree, const std::string& path, const Restoring& how, TreeObserver& observer)
      : tree_(tree),
        how_(how),
        from_(withoutLastSlashes("/" + path)),
        to_(how.to.empty() ? from_ : withoutLastSlashes("/" + how.to)),
        observer_(observer),
        descent_(tree, observer),
        copier_(tree, optionsOf(how), descent_, observer),
        use_(tree) {}

  Task<Errno> run();

 private:
  struct Made {
    std::string path;
    HeldInode like, directory;
  };

  static CopyOptions optionsOf(const Restoring& how) {
    auto ifTaken = how.at.empty() ? IfTaken::REFUSE : IfTaken::OVERWRITE;
    return {.preserve = true,
            .restores = true,
            .ifTaken = ifTaken,
            .ofSnapshot = namesSnapshot(how.at)};
  }

  Task<Errno> asItWas();
  Task<Errno> outOfTrash();
  Task<Errno> bringBack(Trash::Item item);
  Task<Outcome<Spot>> topSpot();
  Task<Outcome<Spot>> spotFor(std::string path);
  Task<Outcome<HeldInode>> directoryFor(std::string path);
  Task<Outcome<HeldInode>> formerDirectory(std::string source);
  Task<Outcome<HeldInode>> revive(std::string source, Spot spot, std::string path);
  Task<Errno> mayEnter(std::string source, Attr today);
  Task<Errno> checkMerge(PastEntry old, Attr into);  // as checkExposure()
  bool isTaken(const Spot& spot) const {
    return spot.inode && !tree_.vfs().past().isPlaceholder((*spot.inode)->ino);
  }
  bool heldSome(const PastEntry& entry) const {
    return entry.attr.kind == schema::Kind::DIRECTORY && entry.ending == schema::Ending::DELETED &&
           entry.until >= oldest_;
  }

  Tree& tree_;
  const Restoring how_;
  const std::string from_, to_;  // other paths here go on from these
  TreeObserver& observer_;
  Descent descent_;
  Copier copier_;
  SnapshotUse use_;
  std::map<std::string, HeldInode> directories_;
  Time oldest_;  // what comes back was there then, or later
  FifoLock makingWay_;
  std::vector<Made> made_;  // parents first
};

Task<Outcome<HeldInode>> Restorer::formerDirectory(std::string source) {
  // The snapshot's, or the last one that was there, or the most closed of several that are merged.
  if (namesSnapshot(how_.at)) {
    auto found = co_await tree_.findAt(source + "/", how_.at);
    if (found.err() != Errno::INVAL) co_return kj::mv(found);  // else it lay above the snapshot
  }
  auto versions = co_await versionsOf(tree_, source);
  if (!versions.ok()) co_return versions.err();
  auto last = std::find_if(versions->begin(), versions->end(),
                           [](auto& one) { return one.attr.kind == schema::Kind::DIRECTORY; });
  if (last == versions->end()) co_return Errno::NOT_DIR;
  auto chosen = co_await hold(tree_.host(), tree_.vfs().past().reach(*last));
  for (auto one = last + 1; chosen.ok() && one != versions->end(); ++one) {
    auto err = co_await checkMerge(*one, **chosen);
    if (err == Errno::OK) continue;
    if (err != Errno::PERM) co_return err;
    chosen = co_await hold(tree_.host(), tree_.vfs().past().reach(*one));
  }
  co_return kj::mv(chosen);
}

Task<Errno> Restorer::checkMerge(PastEntry old, Attr into) {
  if (!heldSome(old)) co_return Errno::OK;
  auto reached = co_await hold(tree_.host(), tree_.vfs().past().reach(old));
  if (!reached.ok()) co_return reached.err();
  co_return co_await checkExposure(tree_, **reached, into);
}

Task<Outcome<HeldInode>> Restorer::revive(std::string source, Spot spot, std::string path) {
  // An empty directory like the one that was at `source`.
  auto like = co_await formerDirectory(source);
  if (!like.ok()) co_return like.err();
  auto err = co_await tree_.may(**like, kToSearch);
  if (err != Errno::OK) co_return err;
  spot.inode.reset();
  auto made = co_await copier_.emptyDirectory(**like, spot);
  if (!made.ok()) co_return made.err();
  made_.push_back({path, *like, *made});
  for (auto at = source.size(); at < from_.size(); ++at) path += from_[at] == '/' ? "/.." : "";
  Successor successor{path, (*made)->ino, tree_.vfs().past().origin((*like)->ino), (*like)->btime};
  observer_.replacesDirectory(successor);
  co_await observer_.beforeFilling(successor);
  co_return kj::mv(made);
}

Task<Errno> Restorer::mayEnter(std::string source, Attr today) {
  if (today.ctime < oldest_) co_return Errno::OK;  // it stood there then
  auto versions = co_await versionsOf(tree_, source);
  // The root has none, nor has a path with "..".
  if (versions.err() == Errno::IS_DIR || versions.err() == Errno::NO_ENT) co_return Errno::OK;
  if (!versions.ok()) co_return versions.err();
  for (auto& one : *versions) {
    auto err = co_await checkMerge(one, today);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Outcome<Spot>> Restorer::topSpot() {
  // Above its own place, what is missing comes back too.
  auto end = how_.to.empty() ? to_.find('/', 1) : std::string::npos;
  std::optional<HeldInode> parent;
  for (; end != std::string::npos; end = to_.find('/', end + 1)) {
    auto spot = co_await locateBelow(tree_, parent, to_.substr(0, end));
    if (!spot.ok()) co_return spot.err();
    if (isTaken(*spot)) {
      parent = spot->inode;
      auto err = co_await mayEnter(to_.substr(0, end), **spot->inode);
      if (err == Errno::OK)
        err = co_await checkNotReplaced(tree_, to_.substr(0, end), how_.at, *parent);
      if (err != Errno::OK) co_return err;
      continue;
    }
    auto made = co_await revive(to_.substr(0, end), *spot, "");
    if (!made.ok()) co_return made.err();
    parent = *made;
  }
  co_return co_await locateBelow(tree_, parent, to_);
}

Task<Outcome<Spot>> Restorer::spotFor(std::string path) {
  // Name by name: a link that has taken a directory's place is not followed.
  if (path.empty()) co_return co_await topSpot();
  auto slash = path.rfind('/');
  auto parent = co_await directoryFor(path.substr(0, slash));
  if (!parent.ok()) co_return parent.err();
  co_return co_await tree_.spotIn(*parent, path.substr(slash + 1));
}

Task<Outcome<HeldInode>> Restorer::directoryFor(std::string path) {
  if (auto known = directories_.find(path); known != directories_.end()) co_return known->second;
  if (std::count(path.begin(), path.end(), '/') >= kTreeDepthMax) co_return Errno::NAME_TOO_LONG;
  auto spot = co_await spotFor(path);
  if (!spot.ok()) co_return spot.err();
  if (!isTaken(*spot)) {
    auto made = co_await revive(from_ + path, *spot, path);
    if (!made.ok()) co_return made.err();
    spot->inode = *made;
    observer_.done(path);
  } else {
    auto err = co_await mayEnter(from_ + path, **spot->inode);
    if (err != Errno::OK) co_return err;
  }
  if (!spot->inode->isDirectory()) co_return Errno::NOT_DIR;
  co_return directories_.emplace(path, *spot->inode).first->second;
}

Task<Errno> Restorer::bringBack(Trash::Item item) {
  auto turn = co_await makingWay_.alone();
  if (item.entry.attr.kind == schema::Kind::DIRECTORY) {
    auto made = co_await directoryFor(item.path);
    co_return made.err();
  }
  auto spot = co_await spotFor(item.path);
  if (!spot.ok()) co_return spot.err();
  turn = nullptr;
  auto from = co_await hold(tree_.host(), tree_.vfs().past().reach(item.entry));
  if (!from.ok()) co_return from.err();
  co_return co_await copier_.any(*from, *spot, item.path);
}

Task<Errno> Restorer::outOfTrash() {
  auto trash = co_await trashOf(tree_, from_, true);
  if (!trash.ok()) co_return trash.err();
  auto& items = trash->items;
  if (items.empty()) co_return Errno::NO_ENT;
  if (!how_.all) keepLastRemoval(items);
  oldest_ = items.back().entry.until;
  std::sort(items.begin(), items.end(), [](auto& a, auto& b) { return a.path > b.path; });
  auto each = [this](Trash::Item& item) { return descent_.noteResult(item.path, bringBack(item)); };
  co_await descent_.forEach(items, Descent::kLanes, each);
  co_return Errno::OK;
}

Task<Errno> Restorer::asItWas() {
  auto from = co_await tree_.findAt(from_, how_.at, LastLink::KEEP);
  if (!from.ok()) co_return from.err();
  auto err = co_await use_.begin(*from);
  if (err != Errno::OK) co_return err;
  oldest_ = parseTime(how_.at).value_or(Time());
  auto spot = co_await topSpot();
  if (!spot.ok()) co_return spot.err();
  co_return co_await copier_.any(*from, *spot, "");
}

Task<Errno> Restorer::run() {
  auto work = how_.at.empty() ? outOfTrash() : asItWas();
  auto err = co_await kj::mv(work);
  descent_.note("", err);
  for (; !made_.empty() && !descent_.ended(); made_.pop_back()) {
    auto settled = co_await copier_.settle(*made_.back().like, *made_.back().directory);
    descent_.note(made_.back().path, settled);
  }
  co_await use_.end();
  if (err != Errno::OK || descent_.ended()) co_return descent_.firstError();
  auto top = co_await tree_.locate(to_, LastLink::KEEP);
  if (top.ok()) err = co_await tree_.sync(top->directory);
  descent_.note("", err);
  co_return descent_.firstError();
}

}  // namespace

Task<Errno> restore(Tree& tree, std::string path, Restoring how, TreeObserver& observer) {
  Restorer restorer(tree, path, how, observer);
  co_return co_await restorer.run();
}

}  // namespace dfs
