#include "fuse-client/paths/policy_border.h"

namespace dfs {

Task<Outcome<OwnPolicies>> ownPoliciesWithin(Tree& tree, InodeId directory) {
  OwnPolicies all;
  auto listed = co_await tree.vfs().policies().list(directory, tree.caller());
  if (!listed.ok()) co_return listed.err();
  for (auto& one : *listed) all[one.directory] = one.policy;
  co_return all;
}

Task<Outcome<bool>> policiesDiffer(Vfs& vfs, InodeId directory, InodeId other) {
  if (directory == other) co_return false;
  auto here = co_await vfs.policies().nearest(directory);
  if (!here.ok()) co_return here.err();
  auto there = co_await vfs.policies().nearest(other);
  if (!there.ok()) co_return there.err();
  co_return here->policy != there->policy;
}

Task<Outcome<bool>> moveNeedsCopy(Vfs& vfs, HeldInode moved, InodeId from, InodeId to) {
  auto differ = co_await policiesDiffer(vfs, from, to);
  if (!differ.ok() || !*differ || !moved.isDirectory()) co_return differ;
  auto nearest = co_await vfs.policies().nearest(moved->ino);
  if (!nearest.ok()) co_return nearest.err();
  co_return nearest->directory != moved->ino;
}

}  // namespace dfs
