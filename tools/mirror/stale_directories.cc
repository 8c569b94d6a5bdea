#include "tools/mirror/stale_directories.h"

#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/recursive.h"
#include "tools/mirror/inode_writer.h"
#include "tools/mirror/tree_walk.h"

namespace dfs {

StaleDirectories::StaleDirectories(MirrorDirectory& directory, uint64_t update)
    : directory_(directory), mark_(kj::str("trusted.dfs-mirror-", kj::hex(update)).cStr()) {}

Task<Errno> StaleDirectories::mark(HeldInode directory) {
  // Its other attributes make room.
  auto present = co_await readXattrs(directory_.vfs(), *directory);
  if (!present.ok()) co_return present.err();
  auto wanted = onlyAccessAcl(kj::mv(*present));
  wanted[mark_] = "stale";
  auto writer = kj::refcounted<InodeWriter>(directory_, directory, "");
  co_return co_await writer->setXattrs(kj::mv(wanted));
}

Task<Errno> StaleDirectories::markAll() {
  auto visit = [this](const Spot& spot, const std::string&) -> kj::Promise<Errno> {
    if (spot.inode->isDirectory()) return mark(*spot.inode);
    return directory_.vfs().unlink(spot.directory->ino, spot.name, Caller());
  };
  return visitAllBelow(directory_.tree(), directory_.inode(), kj::mv(visit));
}

Task<Errno> StaleDirectories::makeRoom(HeldInode parent, std::string name, bool forDirectory) {
  auto& vfs = directory_.vfs();
  auto old = co_await hold(directory_.tree().host(), vfs.lookup(parent->ino, name));
  if (!old.ok()) co_return old.err() == Errno::NO_ENT ? Errno::OK : old.err();
  if (!old->isDirectory()) co_return Errno::OK;
  Spot spot{parent, name, *old};
  if (!forDirectory) co_return co_await purgeTree(directory_.tree(), spot);
  auto err = co_await vfs.removexattr((*old)->ino, mark_, Caller());
  co_return err == Errno::NO_DATA ? Errno::OK : err;
}

Task<Errno> StaleDirectories::removeIn(HeldInode parent) {
  DirectoryReader reader(directory_.tree(), parent);
  for (;;) {
    auto page = co_await reader.next();
    if (!page.ok() || page->empty()) co_return page.err();
    for (auto& entry : *page) {
      if (!entry.inode.isDirectory() || !entry.inode->xattrs) continue;
      auto value = co_await directory_.vfs().getxattr(entry.inode->ino, mark_);
      auto err = value.err();
      Spot spot{parent, entry.name, entry.inode};
      if (value.ok()) err = co_await purgeTree(directory_.tree(), spot);
      if (err != Errno::OK && err != Errno::NO_DATA) co_return err;
    }
  }
}

}  // namespace dfs
