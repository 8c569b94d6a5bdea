// Opening files and changing names. The rights to change a directory are the name server's to check.

#include "fuse-client/paths/tree.h"

#include "common/text/split.h"

#include <fcntl.h>

#include <cstdio>

namespace dfs {
namespace {

template <typename T> kj::Promise<T> withinLimit(const Tree& tree, kj::Promise<T> change) {
  // The change is not put off, since what its caller has checked would grow old. Its result waits.
  if (!tree.isOverLimit()) return change;
  return kj::Promise<void>(tree.awaitLimit())
      .then([running = change.eagerlyEvaluate(nullptr)]() mutable { return kj::mv(running); });
}

}  // namespace

Task<Outcome<OpenFile>> Tree::open(HeldInode file, int flags) {
  countOperation();
  if (isOverLimit()) co_await awaitLimit();
  if (!file.isFile()) co_return file.isDirectory() ? Errno::IS_DIR : Errno::INVAL;
  flags &= O_ACCMODE;
  uint32_t want = (flags != O_WRONLY ? kToRead : 0) | (flags != O_RDONLY ? kToWrite : 0);
  auto err = co_await may(*file, want);
  if (err != Errno::OK) co_return err;
  auto take = [host = host_, file,
               uid = caller_.uid](Outcome<Vfs::Opened>&& opened) -> Outcome<OpenFile> {
    if (!opened.ok()) return opened.err();
    return OpenFile(*host, file, opened->handle, uid);
  };
  co_return co_await host_->toTheEnd(vfs().open(file->ino, flags, caller_).then(kj::mv(take)));
}

kj::Promise<Outcome<OpenFile>> Tree::create(HeldInode directory, std::string name, uint32_t mode) {
  countOperation();
  auto take = [host = host_, uid = caller_.uid](Outcome<Vfs::Created>&& made) -> Outcome<OpenFile> {
    if (!made.ok()) return made.err();
    return OpenFile(*host, HeldInode(host->vfs(), made->attr), made->opened.handle, uid);
  };
  int flags = name.empty() ? O_RDWR : O_RDWR | O_CREAT | O_EXCL;
  auto made = vfs().create(directory->ino, kj::mv(name), mode, flags, caller_);
  return withinLimit(*this, host_->toTheEnd(made.then(kj::mv(take)).attach(kj::mv(directory))));
}

kj::Promise<Outcome<HeldInode>> Tree::makeDirectory(Spot spot, uint32_t mode) {
  countOperation();
  if (spot.inode) return Outcome<HeldInode>(Errno::EXIST);
  auto made = vfs().mkdir(spot.directory->ino, spot.name, mode, caller_);
  return withinLimit(*this, hold(host(), made.attach(kj::mv(spot))));
}

Task<Outcome<HeldInode>> Tree::makeDirectories(std::string path) {
  std::string way;
  for (auto& name : split(path, '/')) {
    way += name + "/";
    auto spot = co_await locate(way, LastLink::KEEP);
    if (!spot.ok()) co_return spot.err();
    auto made = co_await makeDirectory(*spot);
    if (!made.ok() && made.err() != Errno::EXIST) co_return made.err();
  }
  co_return co_await find(way);
}

Precondition::Expected Spot::expected() const {
  if (expecting == Expecting::ANYTHING || !inode) return {};
  if (expecting == Expecting::SAME_INODE || inode->isDirectory()) return {(*inode)->ino};
  return asSeen(**inode);
}

kj::Promise<Errno> Tree::remove(Spot spot) {
  countOperation();
  if (spot.name.empty()) return Errno::BUSY;
  if (!spot.inode) return Errno::NO_ENT;
  auto removed = spot.inode->isDirectory()
                     ? vfs().rmdir(spot.directory->ino, spot.name, caller_)
                     : vfs().unlink(spot.directory->ino, spot.name, caller_, {spot.expected()});
  return withinLimit(*this, removed.attach(kj::mv(spot.directory)));
}

kj::Promise<Errno> Tree::move(Spot from, Spot to, bool replace) {
  countOperation();
  if (from.name.empty() || to.name.empty()) return Errno::BUSY;
  auto moved =
      vfs().rename(from.directory->ino, from.name, to.directory->ino, to.name,
                   replace ? 0 : RENAME_NOREPLACE, caller_, {from.expected(), to.expected()});
  return withinLimit(*this, moved.attach(kj::mv(from), kj::mv(to)));
}

kj::Promise<Errno> Tree::sync(HeldInode directory) {
  auto synced = vfs().fsync(directory->ino, false);
  return synced.attach(kj::mv(directory));
}

}  // namespace dfs
