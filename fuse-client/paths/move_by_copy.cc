#include "fuse-client/paths/move_by_copy.h"

#include "fuse-client/paths/likeness.h"

#include <sys/stat.h>

namespace dfs {
namespace {

Task<void> discardPart(Tree tree, Part part) {
  // The calls of a copy that was dropped may still be creating names.
  constexpr auto kPause = 200 * kj::MILLISECONDS;
  TreeObserver nobody;
  for (bool isLast : {false, true}) {
    auto found = co_await tree.spotIn(part.spot.directory, part.spot.name);
    auto err = found.err();
    if (found.ok()) err = co_await removeTree(tree, *found, nobody, kAnyDepth);
    if (err == Errno::OK || (err == Errno::NO_ENT && isLast)) endPart(tree, part);
    if (err == Errno::OK || err == Errno::IO || isLast) break;
    co_await tree.host().env().clock.timer().afterDelay(kPause);
  }
}

bool isAsCopied(const Attr& copied, const Attr& now) {
  if (copied.ino != now.ino) return false;
  if (copied.kind == schema::Kind::DIRECTORY) return true;  // rmdir decides
  // Removing one of several names moves the ctime.
  return haveSameContents(copied, now) && copied.mode == now.mode && copied.uid == now.uid &&
         copied.gid == now.gid && (copied.nlink > 1 || copied.ctime == now.ctime);
}

}  // namespace

MoveByCopy::MoveByCopy(Tree& tree, Spot from, Spot to, TreeObserver& observer)
    : tree_(tree),
      vfs_(tree.vfs()),
      from_(kj::mv(from)),
      to_(kj::mv(to)),
      observer_(observer),
      descent_(tree_, observer),
      copier_(tree_, {.preserve = true, .ifTaken = IfTaken::REFUSE}, descent_, observer),
      top_{from_.name} {}

MoveByCopy::~MoveByCopy() noexcept(false) {
  if (part_) tree_.host().inBackground(discardPart(tree_, *part_));
}

Task<Errno> MoveByCopy::checkTarget(bool replace) {
  if (!to_.inode) co_return Errno::OK;
  if (!replace) co_return Errno::EXIST;
  bool ofDirectory = from_.inode->isDirectory();
  if (!to_.inode->isDirectory()) co_return ofDirectory ? Errno::NOT_DIR : Errno::OK;
  if (!ofDirectory) co_return Errno::IS_DIR;
  auto isEmpty = co_await isEmptyDirectory(tree_, *to_.inode);
  co_return isEmpty.ok() && !*isEmpty ? Errno::NOT_EMPTY : Errno::OK;
}

// --- copying ---

Task<Errno> MoveByCopy::mayRemove(Attr entry, Attr directory) {
  auto uid = tree_.caller().uid;
  if (uid == 0 || uid == directory.uid) co_return Errno::OK;  // its owner can make it writable
  if ((directory.mode & S_ISVTX) != 0 && uid != entry.uid) co_return Errno::PERM;
  co_return co_await tree_.may(directory, kToWrite);
}

Task<Errno> MoveByCopy::copyNonDirectory(Entry& entry, HeldInode from, Spot to) {
  Links single;
  auto& links = from->nlink > 1 ? links_[from->ino] : single;
  auto turn = co_await links.turn.alone();
  if (links.copy) {
    entry.copied = links.copied;
    auto linking = vfs_.link(links.copy, to.directory->ino, to.name, tree_.caller());
    auto linked = co_await hold(tree_.host(), kj::mv(linking));
    // A quota's border; or the user may not link the file.
    if (linked.err() != Errno::X_DEV && linked.err() != Errno::PERM) co_return linked.err();
  }
  Outcome<Attr> made = kFileChanged;
  for (uint32_t tries = 0; made.err() == kFileChanged && tries < kVersionTries; ++tries) {
    auto now = co_await tree_.refreshed(from);
    if (!now.ok()) co_return now.err();
    entry.copied = **now;
    made = co_await copier_.nonDirectory(*now, to);
  }
  if (!made.ok()) co_return made.err();
  links.copy = made->ino;
  links.copied = entry.copied;
  co_return co_await mirrorAttributes(tree_, entry.copied, *made);
}

Task<Errno> MoveByCopy::copyDirectory(Entry& entry, HeldInode from, Spot to, std::string path) {
  auto closed = *from;
  closed.mode &= ~kGroupAndOthers;
  auto made = co_await copier_.emptyDirectory(closed, to);
  if (!made.ok()) co_return made.err();
  entry.made = *made;
  auto visit = [this, &entry, &from](const TreeEntry& child, const std::string& inner) {
    return copyEntry(entry.entries.emplace_back(Entry{child.name}), {from, child.name, child.inode},
                     {*entry.made, child.name, {}}, inner);
  };
  co_return co_await descent_.through(from, path, visit);
}

Task<Errno> MoveByCopy::copyEntry(Entry& entry, Spot from, Spot to, std::string path) {
  if (descent_.errors() > 0) co_return Errno::OK;  // the copy is of no use any more
  auto source = *from.inode;
  entry.copied = *source;
  observer_.begins(path, *source);
  auto err = co_await mayRemove(*source, *from.directory);
  entry.isRenamed = !path.empty() && ownPolicies_.contains(source->ino);
  if (err != Errno::OK || entry.isRenamed) co_return err;
  auto work = source.isDirectory() ? copyDirectory(entry, source, to, path)
                                   : copyNonDirectory(entry, source, to);
  auto errorsBefore = descent_.errors();
  err = co_await kj::mv(work);
  bool isNoted = source.isDirectory() && descent_.errors() > errorsBefore;
  co_return isNoted ? Errno::OK : err;
}

Task<Errno> MoveByCopy::copy() {
  auto source = *from_.inode;
  auto err = co_await tree_.may(*from_.directory, kToWrite);
  if (err == Errno::OK && source.isDirectory()) {
    auto inside = co_await tree_.isInside(to_.directory, source);
    err = inside.ok() && *inside ? Errno::INVAL : inside.err();
  }
  if (err == Errno::OK && source.isDirectory()) {
    auto policies = co_await ownPoliciesWithin(tree_, source->ino);
    if (policies.ok()) ownPolicies_ = kj::mv(*policies);
    err = policies.err();
  }
  if (err == Errno::OK) {
    part_ = co_await beginPart(tree_, to_);
    err = co_await copyEntry(top_, from_, part_->spot, "");
  }
  descent_.note("", err);
  co_return descent_.firstError();
}

// --- giving the copy its name ---

Task<Outcome<Spot>> MoveByCopy::unchangedSource(const Entry& entry, HeldInode parent) {
  auto spot = co_await tree_.spotIn(parent, entry.name);
  if (!spot.ok() || !spot->inode) co_return kj::mv(spot);
  auto now = co_await tree_.refreshed(*spot->inode);
  if (!now.ok()) co_return now.err();
  if (!isAsCopied(entry.copied, **now)) co_return kFileChanged;
  co_return Spot{parent, entry.name, *now, Expecting::SAME_VERSION};
}

Task<Errno> MoveByCopy::publish(bool replace) {
  auto source = co_await unchangedSource(top_, from_.directory);
  if (!source.ok()) co_return source.err();
  if (!source->inode) co_return Errno::NO_ENT;
  source->expecting = from_.expecting;
  if (source->expected() != from_.expected()) co_return Errno::CHANGED;
  auto err = co_await tree_.sync(to_.directory);  // queued changes can still fail
  if (err != Errno::OK) co_return err;
  // While the rename may yet happen, discarding the part could empty the target.
  auto part = std::exchange(part_, std::nullopt);
  err = co_await tree_.host().toTheEnd(tree_.move(part->spot, to_, replace));
  if (err == Errno::OK) endPart(tree_, *part);
  if (err != Errno::OK && err != Errno::IO) part_ = part;
  co_return err;
}

Task<Errno> MoveByCopy::settle(Entry& directory, HeldInode parent, std::string path) {
  // Only now, since the copy of a read-only directory could neither be filled nor discarded.
  auto source = co_await unchangedSource(directory, parent);
  if (!source.ok() || !source->inode) co_return source.ok() ? kFileChanged : source.err();
  for (auto& entry : directory.entries) {
    auto inner = path + "/" + entry.name;
    auto err = Errno::OK;
    if (entry.made) err = co_await settle(entry, *source->inode, inner);
    if (entry.isRenamed) {
      Spot from{*source->inode, entry.name, {}};
      Spot to{*directory.made, entry.name, {}};
      err = co_await tree_.move(from, to, /*replace=*/false);
    }
    descent_.note(inner, err);
  }
  auto now = co_await tree_.refreshed(*source->inode);
  if (!now.ok()) co_return now.err();
  auto old = **now;
  old.atime = directory.copied.atime;
  old.mtime = directory.copied.mtime;
  auto made = co_await tree_.refreshed(*directory.made);
  if (!made.ok()) co_return made.err();
  observer_.replacesDirectory({path, (*made)->ino, old.ino, old.btime});
  auto err = co_await mirrorAttributes(tree_, old, **made);
  if (err != Errno::OK) co_return err;
  co_return co_await preserve(tree_, old, **made);
}

Task<Errno> MoveByCopy::finish(bool replace) {
  auto err = co_await publish(replace);
  hasNewName_ = err == Errno::OK;
  if (err == Errno::OK && top_.made) err = co_await settle(top_, from_.directory, "");
  if (err == Errno::OK) err = co_await tree_.sync(to_.directory);
  if (err == Errno::OK && descent_.errors() == 0) {
    tree_ = asNewProcess(tree_);
    err = co_await remove(top_, from_.directory, "");
  }
  descent_.note("", err);
  co_return descent_.firstError();
}

// --- removing the source ---

Task<void> MoveByCopy::removeEntries(Entry& directory, HeldInode source, std::string path) {
  std::vector<Entry*> serial, parallel;
  for (auto& entry : directory.entries) {
    // Removing a hard link changes the version that the removal of another one expects.
    if (!entry.isRenamed)
      (entry.made || entry.copied.nlink > 1 ? serial : parallel).push_back(&entry);
  }
  auto each = [&](Entry* entry) {
    auto inner = path + "/" + entry->name;
    return descent_.noteResult(inner, remove(*entry, source, inner));
  };
  co_await descent_.forEach(parallel, Descent::kLanes, each);
  co_await descent_.forEach(serial, 1, each);
}

Task<Errno> MoveByCopy::remove(Entry& entry, HeldInode parent, std::string path) {
  auto spot = co_await unchangedSource(entry, parent);
  if (!spot.ok() || !spot->inode) co_return spot.err();
  if (!entry.entries.empty()) {
    auto source = co_await madeWritable(tree_, *spot->inode);
    if (!source.ok()) co_return source.err();
    auto errorsBefore = descent_.errors();
    co_await removeEntries(entry, *source, path);
    if (descent_.errors() > errorsBefore) co_return Errno::OK;
  }
  auto err = co_await tree_.remove(*spot);
  if (err == Errno::OK) observer_.done(path);
  if (err == Errno::CHANGED || err == Errno::NOT_EMPTY) co_return kFileChanged;
  co_return err == Errno::NO_ENT ? Errno::OK : err;
}

}  // namespace dfs
