// From paths to inodes, and the rights on the way.

#include "common/posix/xattr.h"
#include "common/text/split.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/snapshot_search.h"
#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/permits.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {
namespace {

constexpr uint32_t kSymlinksMax = 40;  // as the kernel

bool isName(const std::string& name) {
  return !name.empty() && name != "." && name != ".." && name.find('/') == std::string::npos &&
         name.find('\0') == std::string::npos;
}

}  // namespace

bool namesSnapshot(const std::string& at) {
  return !at.empty() && !parseTime(at);
}

struct Tree::Walk {
  struct Step {
    std::string name;
    bool ofLink;
  };

  void goFirst(const std::string& path, bool ofLink) {
    auto names = split(path, '/');
    for (; !names.empty(); names.pop_back()) ahead.push_back({kj::mv(names.back()), ofLink});
  }

  std::vector<HeldInode> way;  // directories from the root to where it stands
  std::vector<Step> ahead;     // the next one last
  LinkTrust trust;
  uint32_t links = 0;
};

Task<Outcome<HeldInode>> Tree::root() {
  // Asked each time: its rights may have changed.
  auto ino = root_ ? (*root_)->ino : vfs().root();
  auto attr = co_await vfs().getattr(ino);
  if (!attr.ok()) co_return attr.err();
  co_return root_ ? root_->with(*attr) : HeldInode(vfs(), *attr, 0);
}

Task<Outcome<Tree>> Tree::below(std::string path) {
  auto found = co_await find(path + "/");
  if (!found.ok()) co_return found.err();
  Tree inner = *this;
  inner.root_ = *found;
  co_return inner;
}

Task<Outcome<Spot>> Tree::spotIn(HeldInode directory, std::string name) {
  if (!isName(name)) co_return Errno::INVAL;
  if (!directory.isDirectory()) co_return Errno::NOT_DIR;
  auto err = co_await may(*directory, kToSearch);
  if (err != Errno::OK) co_return err;
  countOperation();
  if (isOverLimit()) co_await awaitLimit();
  auto found = co_await hold(host(), vfs().lookup(directory->ino, name));
  if (found.err() == Errno::NO_ENT) co_return Spot{directory, name, std::nullopt};
  if (!found.ok()) co_return found.err();
  if (hidesHistory_ && isPast(**found) && !isPast(*directory))
    co_return Spot{directory, name, std::nullopt};
  co_return Spot{directory, name, *found};
}

bool Tree::mayHideSnapshots(const Spot& spot, bool isLast) const {
  if (hidesHistory_ || !spot.inode || isPast(**spot.inode)) return false;
  if (vfs().isSnapName(spot.name)) return !isLast || spot.inode->isDirectory();
  return vfs().dependsOnCaller(spot.directory->ino);
}

Task<Outcome<Spot>> Tree::asUserSees(Spot spot) {
  auto& view = vfs().past().userView();
  auto found = co_await hold(host(), view.lookup(spot.directory->ino, spot.name, false, caller_));
  if (!found.ok()) co_return found.err();
  spot.inode = *found;
  co_return kj::mv(spot);
}

Task<Outcome<HeldInode>> Tree::refreshed(HeldInode inode) {
  auto attr = co_await vfs().getattr(inode->ino);
  if (!attr.ok()) co_return attr.err();
  co_return inode.with(*attr);
}

Task<Outcome<bool>> Tree::isInside(HeldInode directory, HeldInode top) {
  while (directory->ino != top->ino) {
    if (!top.isDirectory() || directory->ino == vfs().root()) co_return false;
    auto parent = co_await hold(host(), vfs().lookup(directory->ino, ".."));
    if (!parent.ok()) co_return parent.err();
    if ((*parent)->ino == directory->ino) co_return false;
    directory = *parent;
  }
  co_return true;
}

bool Tree::isPast(const Attr& attr) const {
  return vfs().past().origin(attr.ino) != attr.ino;
}

Task<Errno> Tree::follow(Walk& walk, Spot link) {
  // As fs.protected_symlinks: where everybody may put a link, another user's leads nowhere.
  auto& attr = **link.inode;
  bool shared = (link.directory->mode & 01002) == 01002;
  if (shared && attr.uid != caller_.uid && attr.uid != link.directory->uid) co_return Errno::ACCESS;
  if (++walk.links > kSymlinksMax) co_return Errno::LOOP;
  auto target = co_await vfs().readlink(attr.ino);
  if (!target.ok()) co_return target.err();
  if (target->starts_with("/")) co_return Errno::X_DEV;
  if (!walk.trust.mayFollow(attr.uid, *target)) co_return kRedirected;
  walk.goFirst(*target, true);
  co_return Errno::OK;
}

Task<Outcome<Spot>> Tree::locate(std::string path, LastLink last) {
  Walk walk{{}, {}, {links_, caller_.uid}};
  auto spot = co_await walkTo(walk, kj::mv(path), last);
  if (spot.ok() && !walk.trust.mayEndAt(spot->inode.value_or(spot->directory)->uid))
    co_return kRedirected;
  co_return kj::mv(spot);
}

Task<Outcome<Spot>> Tree::walkTo(Walk& walk, std::string path, LastLink last) {
  auto top = co_await root();
  if (!top.ok()) co_return top.err();
  walk.way.push_back(*top);
  walk.goFirst(path, false);
  while (!walk.ahead.empty()) {
    auto step = kj::mv(walk.ahead.back());
    walk.ahead.pop_back();
    if (step.name == ".") continue;
    walk.trust.passDirectory(walk.way.back()->uid, walk.way.back()->mode);
    if (step.name == "..") {
      auto err = co_await may(*walk.way.back(), kToSearch);
      if (err != Errno::OK) co_return err;
      if (walk.way.size() == 1 && step.ofLink) co_return Errno::X_DEV;
      if (walk.way.size() > 1) walk.way.pop_back();
      continue;
    }
    auto spot = co_await spotIn(walk.way.back(), step.name);
    bool ends = walk.ahead.empty();
    if (spot.ok() && mayHideSnapshots(*spot, ends)) spot = co_await asUserSees(*spot);
    if (!spot.ok() || (ends && !spot->inode)) co_return kj::mv(spot);
    if (!spot->inode) co_return Errno::NO_ENT;
    if (spot->inode->isSymlink()) {
      if (ends && last == LastLink::KEEP) co_return kj::mv(spot);
      auto err = co_await follow(walk, *spot);
      if (err != Errno::OK) co_return err;
      continue;
    }
    if (!spot->inode->isDirectory() && (!ends || path.ends_with("/"))) co_return Errno::NOT_DIR;
    if (ends) co_return kj::mv(spot);
    walk.way.push_back(*spot->inode);
  }
  co_return Spot{walk.way.back(), "", walk.way.back()};
}

Task<Outcome<HeldInode>> Tree::find(std::string path, LastLink last) {
  auto spot = co_await locate(path, last);
  if (!spot.ok()) co_return spot.err();
  if (!spot->inode) co_return Errno::NO_ENT;
  co_return kj::mv(*spot->inode);
}

Task<Outcome<Tree>> Tree::belowAt(std::string path, std::string time) {
  // Not by way of `.snap`: others may have stored anything under that name.
  if (hidesHistory_) co_return Errno::NO_ENT;
  Tree outer = *this;
  outer.prepareForChanges();  // the path goes on from there, so its last owner is not known yet
  auto inner = co_await outer.below(path);
  if (!inner.ok()) co_return inner.err();
  inner->links_ = links_;
  auto today = *inner->root_;
  auto err = co_await may(*today, kToSearch);
  if (err != Errno::OK) co_return err;
  auto then = co_await hold(host(), vfs().past().directoryAt(today->ino, time));
  if (!then.ok()) co_return then.err();
  inner->root_ = *then;
  co_return kj::mv(inner);
}

Task<Outcome<HeldInode>> Tree::findInSnapshot(std::string path, std::string name, LastLink last) {
  path.insert(0, "/");
  auto today = co_await find(path, last);
  auto cut = today.ok() && today->isDirectory() ? path.size() : path.rfind('/');
  bool redirected = false;
  // Up to the snapshot's own directory: those below it may have been renamed since.
  for (Outcome<HeldInode> best = Errno::INVAL;; cut = path.rfind('/', cut - 1)) {
    auto then = co_await belowAt(path.substr(0, cut), name);
    redirected = redirected || then.err() == kRedirected;
    if (then.ok()) {
      auto found = co_await then->find(path.substr(cut), last);
      if (found.err() == Errno::IO) co_return Errno::IO;
      if (found.ok() || !best.ok()) best = kj::mv(found);
      auto directory = vfs().past().origin((*then->root_)->ino);
      auto visible = co_await vfs().snapshots().visibleIn(directory);
      if (!visible.ok()) co_return visible.err();
      for (auto& one : *visible) {
        if (one.name == name && one.directory == directory) co_return kj::mv(best);
      }
    } else if (!leadsNowhere(then.err())) {
      co_return then.err();
    }
    if (cut != 0) continue;
    if (best.err() != Errno::INVAL || hidesHistory_) co_return kj::mv(best);
    best = co_await findInRemoved(path, name, last);
    if (best.err() == Errno::INVAL && redirected) co_return kRedirected;
    co_return kj::mv(best);
  }
}

Task<Outcome<HeldInode>> Tree::findInRemoved(std::string path, std::string name, LastLink last) {
  auto nearby = co_await findSnapshots(*this, path);
  if (!nearby.ok()) co_return nearby.err() == Errno::IO ? Errno::IO : Errno::INVAL;
  const SnapshotInfo* nearest = nullptr;
  for (auto& [id, one] : nearby->removed) {
    if (one.name == name && (nearest == nullptr || one.path.size() <= nearest->path.size()))
      nearest = &one;
  }
  if (nearest == nullptr) co_return Errno::INVAL;
  auto top = co_await hold(host(), vfs().snapshots().enter(*nearest));
  if (!top.ok()) co_return top.err();
  Tree then = *this;
  then.root_ = *top;
  co_return co_await then.find(nearest->path + (path.ends_with("/") ? "/" : ""), last);
}

Task<Outcome<HeldInode>> Tree::findAt(std::string path, std::string time, LastLink last) {
  if (time.empty()) co_return co_await find(path, last);
  if (!isName(time)) co_return Errno::INVAL;
  if (namesSnapshot(time)) co_return co_await findInSnapshot(path, time, last);
  for (size_t cut = 0;;) {
    auto then = co_await belowAt(path.substr(0, cut), time);
    Outcome<HeldInode> found = Errno::NO_ENT;  // a directory further down may keep more
    if (then.ok()) {
      found = co_await then->find(path.substr(cut), last);
    } else if (then.err() != Errno::NOT_DIR) {
      found = then.err();
    }
    if (found.err() != Errno::NO_ENT || cut == path.size()) co_return kj::mv(found);
    cut = kj::min(path.find('/', cut + 1), path.size());
  }
}

Task<Outcome<Acl>> Tree::accessList(Attr attr) {
  if (!attr.xattrs) co_return Acl();
  auto value = co_await vfs().getxattr(attr.ino, std::string(kAccessAclName));
  if (value.err() == Errno::NO_DATA) co_return Acl();
  if (!value.ok()) co_return value.err();
  co_return Acl::parse(*value);
}

Task<Errno> Tree::may(Attr attr, uint32_t want) {
  Acl acl;
  if (attr.xattrs && caller_.uid != 0 && caller_.uid != attr.uid) {  // else no list has a say
    auto found = co_await accessList(attr);
    if (!found.ok()) co_return found.err();
    acl = kj::mv(*found);
  }
  if (!permits(attr, acl, caller_, want)) co_return Errno::ACCESS;
  if (!vfs().dependsOnCaller(attr.ino)) co_return Errno::OK;
  auto err = co_await vfs().past().userView().mayEnter(attr.ino, caller_);
  if (err != Errno::OK || (want & kToRead) == 0) co_return err;
  co_return co_await vfs().past().userView().mayList(attr.ino, caller_);
}

}  // namespace dfs
