#include "tools/mirror/step_applier.h"

#include "common/posix/touched.h"
#include "fuse-client/paths/recursive.h"
#include "tools/mirror/messages.h"

#include <cstring>

namespace dfs {
namespace {

constexpr size_t kBackgroundCallsMax = 128;
constexpr size_t kBackgroundBytesMax = 16U << 20;
constexpr uint32_t kRenameNoReplace = 1;

std::string parkedName(InodeId ino) {
  return std::to_string(ino.value);
}

}  // namespace

StepApplier::StepApplier(MirrorDirectory& directory, std::optional<HeldInode> base, uint64_t update,
                         uint64_t cloneSource)
    : directory_(directory),
      vfs_(directory.vfs()),
      update_(update),
      cloneSource_(cloneSource),
      located_(directory, kj::mv(base)),
      parking_(directory, update) {}

void StepApplier::replace(HeldInode snapshot) {
  replaced_.emplace(directory_, kj::mv(snapshot));
  stale_.emplace(directory_, update_);
  moved_.addReused();
}

Task<void> StepApplier::clear() {
  auto clearing =
      stale_ ? stale_->markAll() : emptyDirectory(directory_.tree(), directory_.inode());
  auto err = co_await kj::mv(clearing);
  check(directory_.label(), err);
}

Task<void> StepApplier::apply(schema::MirrorStep::Reader step) {
  if (isCurrentMarked_ && (step.isWrite() || step.isPunch() || step.isReuse() || step.isSkip()))
    co_return;
  switch (step.which()) {
    case schema::MirrorStep::LOCATE: {
      auto path = textOf(step.getLocate().getPath());
      auto err = co_await located_.locate(step.getLocate().getFromTop(), path);
      if (err != Errno::OK) check(directory_.label() + "/" + path, err);
      co_return;
    }
    case schema::MirrorStep::PARK:
      co_return co_await detach(textOf(step.getPark()), true);
    case schema::MirrorStep::REMOVE:
      co_return co_await detach(textOf(step.getRemove()), false);
    case schema::MirrorStep::OPEN:
      co_return co_await open();
    case schema::MirrorStep::ATTACH:
      co_return co_await attach(textOf(step.getAttach()));
    case schema::MirrorStep::CREATE:
      co_return co_await create(step.getCreate());
    case schema::MirrorStep::WRITE: {
      auto data = step.getWrite().getData();
      auto writing = current().write(step.getWrite().getOffset(), kj::heapArray<kj::byte>(data));
      co_return co_await inBackground(kj::mv(writing), data.size());
    }
    case schema::MirrorStep::PUNCH: {
      auto range = step.getPunch();
      co_return co_await inBackground(current().punch(range.getOffset(), range.getBytes()));
    }
    case schema::MirrorStep::CLONE:
      co_return co_await clone(step.getClone());
    case schema::MirrorStep::REUSE:
      co_return co_await reuse(step.getReuse());
    case schema::MirrorStep::SKIP:
      co_return co_await skip();
    case schema::MirrorStep::CLOSE:
      co_return co_await close(step);
  }
}

void StepApplier::check(const std::string& path, Errno err) {
  switch (err) {
    case Errno::OK:
      return;
    case Errno::NO_ENT:
    case Errno::STALE:
    case Errno::EXIST:
    case Errno::NOT_DIR:
    case Errno::IS_DIR:
    case Errno::INVAL:
    case Errno::PERM:
    case Errno::NOT_SUP:
    case Errno::MANY_LINKS:
      failMalformed("a step does not fit " + path + " (" + strerror(toHost(err)) + ")");
    default:
      hasTimedOut_ |= err == Errno::IO;
      failInMirror(path, err);
  }
}

// --- names that end ---

kj::Promise<Outcome<HeldInode>> StepApplier::lookUp(const HeldInode& parent,
                                                    const std::string& name) {
  return hold(directory_.tree().host(), vfs_.lookup(parent->ino, name));
}

Task<void> StepApplier::detach(std::string name, bool parks) {
  // If the name stands for another inode by now, or its directory is gone, this step was done before.
  auto path = located_.path() + "/" + name;
  auto ino = co_await located_.entry(name);
  check(path, ino.err());
  auto parent = co_await located_.live();
  if (parent.err() == Errno::STALE) co_return;
  check(path, parent.err());
  auto found = co_await lookUp(*parent, name);
  if (found.err() == Errno::NO_ENT) co_return;
  check(path, found.err());
  if ((*found)->ino != *ino) co_return;
  Spot spot{*parent, name, *found};
  auto detaching = parks ? park(spot) : purgeTree(directory_.tree(), spot);
  auto err = co_await kj::mv(detaching);
  check(path, err);
}

Task<Errno> StepApplier::park(Spot spot) {
  auto place = co_await parking_.behind(located_.trail());
  if (!place.ok()) co_return place.err();
  auto err = co_await vfs_.rename(spot.directory->ino, spot.name, (*place)->ino,
                                  parkedName((*spot.inode)->ino), kRenameNoReplace, Caller());
  if (err != Errno::EXIST) co_return err;
  co_return co_await vfs_.unlink(spot.directory->ino, spot.name, Caller());  // a further link
}

// --- names that begin ---

InodeWriter& StepApplier::current() {
  if (open_.empty()) failMalformed("a step needs an open file");
  return *open_.back();
}

std::string StepApplier::newEntryPath(const std::string& name) {
  if (!current().inode().isDirectory() || parking_.hasName(name))
    failMalformed("a name cannot be created there");
  auto& parent = current().path();
  return parent.size() > kTargetBytesMax ? parent : parent + "/" + name;
}

Task<void> StepApplier::open() {
  if (!open_.empty()) failMalformed("a file is still open");
  auto inode = co_await located_.live();
  check(located_.path(), inode.err());
  open_.push_back(kj::refcounted<InodeWriter>(directory_, *inode, located_.path()));
  isCurrentNew_ = false;
  co_await noteIfMarked();
  if (isCurrentMarked_ || cloneSource_ != 0) co_return;
  // A write into lost data may fail, and would not make the file whole.
  auto integrity = co_await losses_.known(**inode);
  check(current().path(), integrity.err());
  if (!isLost(*integrity)) co_return;
  isCurrentMarked_ = hasMarkedFiles_ = true;
  co_await inBackground(current().markAsGap(std::nullopt));
}

Task<void> StepApplier::attach(std::string name) {
  // All names that end are gone by now, so one that exists is from an interrupted run.
  auto path = newEntryPath(name);
  auto parent = current().inode();
  moved_.add(parent, name);
  auto existing = co_await lookUp(parent, name);
  if (existing.ok())
    co_return check(path, (*existing)->ino == located_.ino() ? Errno::OK : Errno::EXIST);
  if (existing.err() != Errno::NO_ENT) check(path, existing.err());
  auto ancestors = located_.trail();
  if (!ancestors.empty()) ancestors.pop_back();
  auto place = co_await parking_.behind(kj::mv(ancestors));
  check(path, place.err());
  auto err = co_await vfs_.rename((*place)->ino, parkedName(located_.ino()), parent->ino, name,
                                  kRenameNoReplace, Caller());
  if (err == Errno::NO_ENT) {
    auto linking = vfs_.link(located_.ino(), parent->ino, name, Caller());
    auto linked = co_await hold(directory_.tree().host(), kj::mv(linking));
    err = linked.err();
  }
  check(path, err);
}

Task<void> StepApplier::create(schema::MirrorStep::Create::Reader step) {
  auto name = textOf(step.getName());
  auto node = step.getNode();
  auto path = newEntryPath(name);
  auto parent = current().inode();
  if (stale_) {
    auto err = co_await stale_->makeRoom(parent, name, node.getKind() == schema::Kind::DIRECTORY);
    check(path, err);
  }
  hasCreatedInodes_ = true;
  auto making = node.getLinkKey() == 0 ? make(parent, name, node, path)
                                       : makeLinked(parent, name, node, path);
  auto made = co_await kj::mv(making);
  check(path, made.err());
  if ((*made)->inode()->kind != node.getKind()) check(path, Errno::EXIST);
  open_.push_back(kj::mv(*made));
  isCurrentNew_ = true;
  co_await noteIfMarked();
  if (step.hasPermissions() && !isCurrentMarked_)
    co_await inBackground(current().permit(fromWire(step.getPermissions())));
}

Task<Outcome<kj::Own<InodeWriter>>> StepApplier::make(HeldInode parent, std::string name,
                                                      schema::MirrorNode::Reader node,
                                                      std::string path) {
  // It is root's alone until it gets its permissions.
  auto& tree = directory_.tree();
  Outcome<HeldInode> inode = Errno::EXIST;
  if (node.getKind() == schema::Kind::FILE) {
    auto file = co_await tree.create(parent, name, 0600);
    if (file.ok()) co_return kj::refcounted<InodeWriter>(directory_, kj::mv(*file), path);
    inode = file.err();
  } else if (node.getKind() == schema::Kind::SYMLINK) {
    auto making = vfs_.symlink(parent->ino, name, textOf(node.getTarget()), Caller());
    inode = co_await hold(tree.host(), kj::mv(making));
  } else {
    auto making = vfs_.mknod(parent->ino, name, node.getKind(), 0700, node.getRdev(), Caller());
    inode = co_await hold(tree.host(), kj::mv(making));
  }
  if (inode.err() == Errno::EXIST) inode = co_await lookUp(parent, name);
  if (!inode.ok()) co_return inode.err();
  co_return kj::refcounted<InodeWriter>(directory_, *inode, path);
}

Task<Outcome<kj::Own<InodeWriter>>> StepApplier::makeLinked(HeldInode parent, std::string name,
                                                            schema::MirrorNode::Reader node,
                                                            std::string path) {
  moved_.add(parent, name);
  auto existing = co_await lookUp(parent, name);
  if (existing.ok()) co_return kj::refcounted<InodeWriter>(directory_, *existing, path);
  if (existing.err() != Errno::NO_ENT) co_return existing.err();
  auto place = co_await parking_.forLinks();
  if (!place.ok()) co_return place.err();
  auto key = "new-" + std::to_string(node.getLinkKey());
  auto made = co_await make(*place, key, node, path);
  if (!made.ok()) co_return made.err();
  auto linking = vfs_.link((*made)->inode()->ino, parent->ino, name, Caller());
  auto linked = co_await hold(directory_.tree().host(), kj::mv(linking));
  auto err = linked.err();
  if (err == Errno::MANY_LINKS)  // so this is its last name
    err = co_await vfs_.rename((*place)->ino, key, parent->ino, name, kRenameNoReplace, Caller());
  if (err != Errno::OK) co_return err;
  co_return kj::mv(made);
}

// --- contents and attributes ---

Task<void> StepApplier::clone(schema::MirrorStep::Clone::Reader from) {
  auto finding =
      vfs_.snapshots().lookupIn(cloneSource_, InodeId(from.getDirectory()), textOf(from.getName()));
  auto source = co_await hold(directory_.tree().host(), kj::mv(finding));
  check(current().path(), source.err());
  kj::Promise<Errno> cloning = current().cloneFrom(*source);
  auto tolerant = cloning.then(
      [this, source = *source, ino = current().inode()->ino](Errno err) -> kj::Promise<Errno> {
        if (err != Errno::IO) return err;
        // A timeout has the same code, and is no reason to give a file up.
        kj::Promise<Outcome<Integrity>> asked = losses_.exact(*source);
        return asked.then([this, source, ino](Outcome<Integrity> integrity) {
          if (!integrity.ok() || !isLost(*integrity)) return Errno::IO;
          lostFiles_.insert(ino);
          return Errno::OK;
        });
      });
  moved_.addReused();
  co_await inBackground(kj::mv(tolerant));
}

Task<void> StepApplier::reuse(schema::MirrorRange::Reader range) {
  if (!replaced_) failMalformed("a step is not allowed");
  auto source = co_await replaced_->file(textOf(range.getPath()));
  check(current().path(), source.err());
  co_await inBackground(current().reuse(*source, range.getOffset(), range.getBytes()));
}

Task<void> StepApplier::close(schema::MirrorStep::Reader step) {
  if (stale_ && current().inode().isDirectory()) {
    auto err = co_await stale_->removeIn(current().inode());
    check(current().path(), err);
  }
  if (step.hasClose()) {
    auto wanted = fromWire(step.getClose());
    hasMarkedFiles_ |= wanted.xattrs.contains(kGapMarkName);  // the source is a mirror itself
    auto closing =
        isCurrentMarked_ ? current().restrictTo(kj::mv(wanted)) : current().finish(kj::mv(wanted));
    co_await inBackground(kj::mv(closing));
  }
  current();
  open_.pop_back();
  isCurrentMarked_ = false;
}

// --- files that the source cannot read ---

Task<void> StepApplier::noteIfMarked() {
  if (cloneSource_ != 0) co_return;  // a rollback restores marks like all else
  auto mark = co_await readMark(vfs_, *current().inode());
  check(current().path(), mark.err());
  isCurrentMarked_ = isMarked(*mark);
  hasMarkedFiles_ |= isCurrentMarked_;
}

Task<std::optional<HeldInode>> StepApplier::previousVersion() {
  Outcome<HeldInode> found = Errno::NO_ENT;
  if (!isCurrentNew_ && !located_.trail().empty()) {
    found = located_.trail().back();
  } else if (previous_) {
    found = co_await previous_->file(current().path().substr(directory_.label().size()));
  }
  if (leadsNowhere(found.err()) || found.err() == Errno::INVAL) co_return std::nullopt;
  check(current().path(), found.err());
  auto integrity = co_await losses_.exact(**found);
  check(current().path(), integrity.err());
  co_return isLost(*integrity) ? std::nullopt : std::optional(*found);
}

Task<void> StepApplier::skip() {
  if (!current().inode().isFile()) failMalformed("a step needs an open file");
  auto previous = co_await previousVersion();
  isCurrentMarked_ = hasMarkedFiles_ = true;
  co_await inBackground(current().markAsGap(kj::mv(previous)));
}

// --- work in the background ---

Task<void> StepApplier::inBackground(kj::Promise<Errno> work, size_t bytes) {
  background_.push_back({kj::mv(work), current().path(), bytes});
  backgroundBytes_ += bytes;
  while (background_.size() > kBackgroundCallsMax || backgroundBytes_ > kBackgroundBytesMax)
    co_await awaitOldest();
}

Task<void> StepApplier::awaitOldest() {
  auto oldest = kj::mv(background_.front());
  background_.pop_front();
  backgroundBytes_ -= oldest.bytes;
  auto err = co_await kj::mv(oldest.work);
  check(oldest.path, err);
}

// --- the end ---

Task<void> StepApplier::sync() {
  while (!background_.empty()) co_await awaitOldest();
  auto err = co_await vfs_.fsync(vfs_.root(), false);
  check(directory_.label(), err);
}

Task<void> StepApplier::finish() {
  if (!open_.empty()) failMalformed("a file is still open");
  co_await sync();
  auto err = co_await parking_.remove();
  check(directory_.label(), err);
  co_await sync();
  err = co_await moved_.convert();
  check(directory_.label(), err);
}

Task<bool> StepApplier::settle() {
  for (; !background_.empty(); background_.pop_front()) {
    auto err = co_await kj::mv(background_.front().work);
    hasTimedOut_ |= err == Errno::IO;
  }
  if (hasTimedOut_) co_return false;
  auto err = co_await vfs_.fsync(vfs_.root(), false);  // this also clears the errors of lost writes
  co_return err != Errno::IO;
}

}  // namespace dfs
