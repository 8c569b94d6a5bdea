#include "tools/restore/snapshot_match.h"

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/vfs/snapshots.h"

#include <fcntl.h>

namespace dfs {
namespace {

Task<bool> readAlike(Tree& tree, HeldInode a, HeldInode b) {
  // What cannot be read differs: a damaged file is a reason to roll back.
  auto first = co_await tree.open(a, O_RDONLY);
  auto second = co_await tree.open(b, O_RDONLY);
  if (!first.ok() || !second.ok()) co_return false;
  co_return co_await haveSameBytes(*first, *second, 0, a->size);
}

Task<Outcome<bool>> haveSameTarget(Vfs& vfs, InodeId a, InodeId b) {
  auto one = co_await vfs.readlink(a);
  if (!one.ok()) co_return one.err();
  auto other = co_await vfs.readlink(b);
  co_return other.ok() && *one == *other;
}

}  // namespace

Task<Outcome<bool>> matchesSnapshot(Tree& tree, HeldInode inSnapshot, HeldInode today) {
  auto& old = *inSnapshot;
  if (isUnchangedSince(tree.vfs(), old, *today)) co_return true;
  if (old.kind != today->kind || old.size != today->size || old.mtime != today->mtime ||
      old.rdev != today->rdev)
    co_return false;
  auto same = co_await hasAttributesOf(tree, old, *today);
  if (!same.ok() || !*same) co_return kj::mv(same);
  if (today.isSymlink()) co_return co_await haveSameTarget(tree.vfs(), old.ino, today->ino);
  if (!today.isFile() || old.size == 0) co_return true;
  same = co_await tree.vfs().snapshots().sharesAllBlocks(old.ino, today->ino);
  if (same.ok() && *same) co_return true;
  co_return co_await readAlike(tree, inSnapshot, today);
}

}  // namespace dfs
