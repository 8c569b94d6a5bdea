#include "fuse-client/paths/likeness.h"

#include "common/posix/xattr.h"
#include "fuse-client/paths/rights.h"

#include <sys/stat.h>

#include <algorithm>
#include <map>

namespace dfs {
namespace {

using Choice = bool (*)(const std::string& name);

bool isOfUsers(const std::string& name) {
  return name.starts_with("user.");
}

bool isList(const std::string& name) {
  return name == kAccessAclName || name == kDefaultAclName;
}

bool isPrivileged(const std::string& name) {
  return !isOfUsers(name) && !isList(name);
}

bool outlastsWrites(const std::string& name) {
  return name != kCapabilityName;
}

bool outlastsNewMode(const std::string& name) {
  return outlastsWrites(name) && !isList(name);
}

Task<Errno> copyAttributes(Tree& tree, Attr from, Attr to, Choice chosen, std::string except = "") {
  if (!from.xattrs) co_return Errno::OK;
  auto names = co_await tree.vfs().listxattr(from.ino, tree.caller());
  if (!names.ok()) co_return names.err();
  for (auto& name : *names) {
    if (!chosen(name) || name == except) continue;
    auto value = co_await tree.vfs().getxattr(from.ino, name);
    if (value.err() == Errno::NO_DATA) continue;
    if (!value.ok()) co_return value.err();
    auto err = co_await tree.vfs().setxattr(to.ino, name, kj::mv(*value), Vfs::Replace::EITHER,
                                            tree.caller());
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> replaceAcl(Tree& tree, Attr of, std::string_view name, Acl acl) {
  // In one step. An empty one removes it. `name` is a constant.
  if (!acl.empty()) {
    auto bytes = acl.encode();
    co_return co_await tree.vfs().setxattr(of.ino, std::string(name),
                                           kj::heapArray(bytes.data(), bytes.size()),
                                           Vfs::Replace::EITHER, tree.caller());
  }
  if (!of.xattrs) co_return Errno::OK;
  auto err = co_await tree.vfs().removexattr(of.ino, std::string(name), tree.caller());
  co_return err == Errno::NO_DATA ? Errno::OK : err;
}

Task<Errno> dropLists(Tree& tree, Attr of) {
  auto err = co_await replaceAcl(tree, of, kAccessAclName, Acl());
  if (err != Errno::OK) co_return err;
  co_return co_await replaceAcl(tree, of, kDefaultAclName, Acl());
}

Task<Errno> copyAcls(Tree& tree, Attr from, Attr to, uint32_t mode) {
  // An access ACL also sets the mode, which may have to be narrower than that of `from`.
  for (auto name : {kDefaultAclName, kAccessAclName}) {
    Outcome<kj::Array<kj::byte>> bytes = Errno::NO_DATA;
    if (from.xattrs) bytes = co_await tree.vfs().getxattr(from.ino, std::string(name));
    if (!bytes.ok() && bytes.err() != Errno::NO_DATA) co_return bytes.err();
    auto acl = bytes.ok() ? Acl::parse(*bytes) : Acl();
    if (!acl.ok()) co_return acl.err();
    if (name == kAccessAclName && !acl->empty()) acl->chmod(mode);
    auto err = co_await replaceAcl(tree, to, name, kj::mv(*acl));
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Outcome<bool>> changesWhomModeAdmits(Tree& tree, Attr from, Attr to) {
  // Whether preserve() gives `to` other owners, or removes its access ACL.
  bool setsOwner = from.uid != to.uid && tree.caller().has(Capability::CHOWN);
  if (setsOwner || from.gid != to.gid) co_return true;
  auto present = co_await tree.accessList(to);
  if (!present.ok()) co_return present.err();
  if (present->empty()) co_return false;
  auto wanted = co_await tree.accessList(from);
  if (!wanted.ok()) co_return wanted.err();
  co_return wanted->empty();
}

bool isPrivate(const Attr& inode) {
  return inode.kind == schema::Kind::SYMLINK || (inode.mode & kGroupAndOthers) == 0;
}

Task<Outcome<Attr>> giveOwners(Tree& tree, Attr from, Attr to) {
  // As far as that is allowed.
  SetAttr set;
  set.to = from;
  set.uid = from.uid != to.uid && tree.caller().has(Capability::CHOWN);
  set.gid = from.gid != to.gid;
  if (!set.uid && !set.gid) co_return to;
  auto given = co_await tree.vfs().setattr(to.ino, set, nullptr, tree.caller());
  if (given.err() == Errno::PERM) co_return to;
  co_return kj::mv(given);
}

using XattrValues = std::map<std::string, std::string>;

Task<Outcome<XattrValues>> settableAttributes(Tree& tree, Attr of) {
  XattrValues values;
  if (!of.xattrs) co_return values;
  auto names = co_await tree.vfs().listxattr(of.ino, tree.caller());
  if (!names.ok()) co_return names.err();
  for (auto& name : *names) {
    if (isPrivileged(name) && tree.caller().uid != 0) continue;
    auto value = co_await tree.vfs().getxattr(of.ino, name);
    if (value.err() == Errno::NO_DATA) continue;
    if (!value.ok()) co_return value.err();
    values[name].assign(value->begin(), value->end());
  }
  co_return values;
}

Task<Outcome<uint32_t>> preservedMode(Tree& tree, Attr from, Attr to) {
  if (to.gid == from.gid) co_return to.uid == from.uid ? from.mode : from.mode & ~uint32_t(S_ISUID);
  auto acl = co_await tree.accessList(from);
  if (!acl.ok()) co_return acl.err();
  co_return (from.mode & S_ISVTX) |
      permissionsOfCopy({from.mode, from.uid, from.gid}, *acl, to.gid);
}

}  // namespace

Task<Errno> copyUserAttributes(Tree& tree, Attr from, Attr to) {
  auto err = co_await tree.may(from, kToRead);
  if (err != Errno::OK) co_return err == Errno::ACCESS ? Errno::OK : err;
  co_return co_await copyAttributes(tree, from, to, isOfUsers);
}

Task<Errno> makePrivate(Tree& tree, Attr inode) {
  if (isPrivate(inode)) co_return Errno::OK;
  SetAttr set;
  set.mode = true;
  set.to.mode = inode.mode & ~kGroupAndOthers;
  if (inode.kind != schema::Kind::DIRECTORY)
    set.to.mode &= S_IRWXU;  // a chown may have cleared the rest
  auto done = co_await tree.vfs().setattr(inode.ino, set, nullptr, tree.caller());
  co_return done.err();
}

Task<Errno> preserve(Tree& tree, Attr from, Attr to) {
  Outcome<bool> mustClose = false;
  if (!isPrivate(to)) mustClose = co_await changesWhomModeAdmits(tree, from, to);
  auto err = mustClose.err();
  if (mustClose.ok() && *mustClose) err = co_await makePrivate(tree, to);
  if (err != Errno::OK) co_return err;
  auto owned = co_await giveOwners(tree, from, to);
  if (!owned.ok()) co_return owned.err();
  SetAttr set;
  set.to = from;
  set.atime = set.mtime = true;
  set.mode = from.kind != schema::Kind::SYMLINK;
  auto mode = co_await preservedMode(tree, from, *owned);
  if (!mode.ok()) co_return mode.err();
  set.to.mode = *mode;
  auto acls = owned->gid == from.gid ? copyAcls(tree, from, to, *mode) : dropLists(tree, to);
  err = co_await kj::mv(acls);
  if (err != Errno::OK) co_return err;
  auto done = co_await tree.vfs().setattr(to.ino, set, nullptr, tree.caller());
  co_return done.err();
}

Task<Errno> mirrorAttributes(Tree& tree, Attr from, Attr to) {
  auto failed = [](Errno err) {
    return err != Errno::OK && err != Errno::PERM && err != Errno::ACCESS && err != Errno::NO_DATA;
  };
  Outcome<std::vector<std::string>> names = std::vector<std::string>();
  if (to.xattrs) names = co_await tree.vfs().listxattr(to.ino, tree.caller());
  if (!names.ok()) co_return names.err();
  for (auto& name : *names) {
    if (isList(name)) continue;
    auto wanted = co_await tree.vfs().getxattr(from.ino, name);
    auto err = wanted.err();
    if (err == Errno::NO_DATA) err = co_await tree.vfs().removexattr(to.ino, name, tree.caller());
    if (failed(err)) co_return err;
  }
  auto err = co_await copyUserAttributes(tree, from, to);
  if (!failed(err)) err = co_await copyAttributes(tree, from, to, isPrivileged);
  co_return failed(err) ? err : Errno::OK;
}

Task<Outcome<bool>> hasAttributesOf(Tree& tree, Attr from, Attr to) {
  auto& user = tree.caller();
  bool setsOwner = user.has(Capability::CHOWN);
  bool setsGroup =
      setsOwner || user.gid == from.gid || std::ranges::count(user.groups, from.gid) > 0;
  if (to.uid != from.uid && (setsOwner || to.uid != user.uid)) co_return false;
  if (to.gid != from.gid && setsGroup) co_return false;
  auto mode = co_await preservedMode(tree, from, to);
  if (!mode.ok()) co_return mode.err();
  // Only members of its group can set that bit.
  bool sameMode = to.mode == *mode || (!setsGroup && (to.mode | S_ISGID) == *mode);
  if (!sameMode && from.kind != schema::Kind::SYMLINK) co_return false;
  auto wanted = co_await settableAttributes(tree, from);
  if (!wanted.ok()) co_return wanted.err();
  if (to.gid != from.gid) std::erase_if(*wanted, [](auto& one) { return isList(one.first); });
  auto present = co_await settableAttributes(tree, to);
  if (!present.ok()) co_return present.err();
  co_return *wanted == *present;
}

Task<Outcome<HeldInode>> madeWritable(Tree& tree, HeldInode directory) {
  auto uid = tree.caller().uid;
  SetAttr set;
  set.mode = true;
  set.to.mode = directory->mode | S_IRWXU;
  if (uid == 0 || uid != directory->uid || set.to.mode == directory->mode) co_return directory;
  auto attr = co_await tree.vfs().setattr(directory->ino, set, nullptr, tree.caller());
  if (!attr.ok()) co_return attr.err();
  co_return directory.with(*attr);
}

Task<Errno> succeed(Tree& tree, Attr old, InodeId ino, std::optional<uint32_t> mode,
                    std::string exceptAttribute) {
  auto now = co_await tree.vfs().getattr(ino);
  if (!now.ok()) co_return now.err();
  auto& successor = *now;
  Tree ofRoot(tree.host(), Caller());
  auto owned = co_await giveOwners(ofRoot, old, successor);
  auto err = owned.err();
  if (err == Errno::OK) err = co_await dropLists(ofRoot, successor);
  Choice kept = mode ? outlastsNewMode : outlastsWrites;
  if (err == Errno::OK)
    err = co_await copyAttributes(ofRoot, old, successor, kept, exceptAttribute);
  SetAttr set;
  set.mode = true;
  set.to.mode = modeOfSuccessor({old.mode, old.uid, old.gid}, mode, successor.uid, successor.gid);
  if (err != Errno::OK || set.to.mode == owned->mode) co_return err;
  auto done = co_await tree.vfs().setattr(successor.ino, set, nullptr, ofRoot.caller());
  co_return done.err();
}

}  // namespace dfs
