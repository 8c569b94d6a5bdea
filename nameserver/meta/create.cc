// Commands that make a cluster, and that make inodes.

#include "common/base/limits.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/spare_inodes.h"
#include "nameserver/meta/subtree.h"

#include <algorithm>

namespace dfs::meta {
namespace {

bool device(Kind kind) {
  return kind == Kind::CHAR_DEVICE || kind == Kind::BLOCK_DEVICE;
}

Errno checkWhat(schema::Create::Reader r) {
  auto kind = r.getKind();
  if (r.getUnnamed() && kind != Kind::FILE) return Errno::INVAL;
  if (kind < Kind::FILE || kind > Kind::BLOCK_DEVICE) return Errno::INVAL;
  if (kind != Kind::SYMLINK) return Errno::OK;
  auto target = r.getTarget();
  if (target.size() == 0) return Errno::NO_ENT;
  if (target.size() > kTargetBytesMax) return Errno::NAME_TOO_LONG;
  return std::ranges::count(target, 0) == 0 ? Errno::OK : Errno::INVAL;
}

struct Acls {
  // What a new inode has of them; empty: none.
  Acl access;
  Acl defaults;
};

Acls inheritAcls(Store& store, const Inode& parent, uint32_t umask, Inode& inode) {
  // The directory's default list decides instead of the umask, and a directory hands it on.
  if (inode.kind == Kind::SYMLINK) return {};
  Acls acls;
  acls.access = store.defaultAcl(parent.ino);
  if (acls.access.empty()) {
    inode.mode &= ~(umask & 0777);
    return {};
  }
  if (inode.directory()) acls.defaults = acls.access;
  inode.mode = acls.access.create(inode.mode);
  return acls;
}

void putAcls(Store& store, InodeId ino, const Acls& acls) {
  KJ_ASSERT(store.putAcl(ino, kAccessAclName, acls.access) == Errno::OK);
  KJ_ASSERT(store.putAcl(ino, kDefaultAclName, acls.defaults) == Errno::OK);
}

Inode newInode(Context& c, schema::Create::Reader r, InodeId ino, const Inode& parent) {
  Inode inode;
  inode.ino = ino;
  inode.kind = r.getKind();
  inode.mode = inode.kind == Kind::SYMLINK ? 0777 : r.getMode() & kModeBits;
  inherit(c.caller, parent, inode.directory(), inode);
  inode.nlink = inode.directory() ? 2 : r.getUnnamed() ? 0 : 1;
  inode.atime = inode.mtime = inode.ctime = inode.btime = c.now;
  if (inode.directory()) inode.parent = parent.ino;
  if (device(inode.kind)) inode.rdev = r.getRdev();
  if (inode.kind == Kind::FILE) {
    inode.blockBytes = KJ_ASSERT_NONNULL(c.store.cluster()).blockBytes;
  }
  if (inode.kind == Kind::SYMLINK) {
    inode.target = textOf(r.getTarget());
    inode.size = inode.target.size();
  }
  return inode;
}

Inode addNew(Context& c, schema::Create::Reader r, InodeId ino, const Inode& parent) {
  auto inode = newInode(c, r, ino, parent);
  auto acls = inheritAcls(c.store, parent, r.getUmask(), inode);
  c.store.addInode(inode);
  putAcls(c.store, ino, acls);
  if (inode.directory()) followParentDefault(c.store, inode);
  return inode;
}

Errno createUnnamed(Context& c, schema::Create::Reader r, const Inode& parent, Answer& out) {
  if (!c.caller.may(parent, kMayWrite)) return Errno::ACCESS;
  if (auto refusal = mayGrow(c, parent.ino, {0, 1}); refusal != Errno::OK) return refusal;
  InodeId wanted(r.getIno());
  bool isReplayed = r.getReplayed() && c.store.supports(Feature::SAFETY_RECORDS);
  auto ino = isReplayed ? checkReplayedNumber(c.store, wanted) : checkInodeNumber(c, wanted);
  if (!ino.ok()) return ino.err();
  useInodeNumber(c.store, *ino);
  auto file = addNew(c, r, *ino, parent);
  noteOrphanQuota(c.store, file, parent.ino);
  c.store.addOrphan(*ino, true);
  noteOrphanPolicy(c.store, file, parent.ino);
  noteHome(c.store, *ino, parent.ino);
  out.ino = *ino;
  out.count = 1;
  return Errno::OK;
}

}  // namespace

Inode whiteoutIn(Context& c, InodeId ino, const Inode& parent) {
  Inode inode;
  inode.ino = ino;
  inode.kind = Kind::CHAR_DEVICE;
  inherit(c.caller, parent, inode.directory(), inode);
  inode.nlink = 1;
  inode.atime = inode.mtime = inode.ctime = inode.btime = c.now;
  return inode;
}

Errno applyCreateCluster(Context& c, schema::CreateCluster::Reader r) {
  if (c.store.cluster() != nullptr) return Errno::EXIST;
  auto blockBytes = r.getBlockBytes();
  if (blockBytes == 0 || blockBytes > kBlockBytes || blockBytes % kUnitBytes != 0) {
    return Errno::INVAL;
  }
  if (r.getReplicas() > kReplicasMax || !fromWire(r.getUuid())) return Errno::INVAL;
  if (r.getKeepDays() > kKeepDaysMax) return Errno::INVAL;

  c.store.putMeta(MetaKey::CLUSTER,
                  ClusterRecord{fromWire(r.getUuid()), r.getReplicas(), blockBytes, r.getDelaysNames()});
  c.store.putMeta(MetaKey::NEXT, NextRecord{kRootInode.value + 1, 1, 1});
  Inode root;
  root.ino = kRootInode;
  root.kind = Kind::DIRECTORY;
  root.mode = r.getRootMode() & kModeBits;
  root.uid = r.getRootUid();
  root.gid = r.getRootGid();
  root.nlink = 2;
  root.parent = kRootInode;
  root.atime = root.mtime = root.ctime = root.btime = c.now;
  c.store.addInode(root);
  if (r.getKeepDays() != 0) beginPast(c, r.getKeepDays(), kKeepMinAgeSec);
  return Errno::OK;
}

Errno applyCreate(Context& c, schema::Create::Reader r, Answer& out) {
  auto refusal = checkWhat(r);
  if (refusal != Errno::OK) return refusal;
  auto parent = searchDirectory(c, InodeId(r.getParent()));
  if (!parent.ok()) return parent.err();
  if (r.getUnnamed()) return createUnnamed(c, r, *parent, out);
  Bytes name = r.getName();
  refusal = mayAddName(c, *parent, name);
  if (refusal != Errno::OK) return refusal;
  // A whiteout gives access to no device.
  bool whiteout = r.getKind() == Kind::CHAR_DEVICE && r.getRdev() == 0;
  if (device(r.getKind()) && !whiteout && !c.caller.has(Capability::MKNOD)) return Errno::PERM;
  bool directory = r.getKind() == Kind::DIRECTORY;
  if (directory && parent->nlink >= kDirectoryLinksMax) return Errno::MANY_LINKS;
  refusal = mayGrow(c, parent->ino, {0, 1});
  if (refusal != Errno::OK) return refusal;
  InodeId wanted(r.getIno());
  auto ino = r.getReplayed() ? checkReplayedNumber(c.store, wanted) : checkInodeNumber(c, wanted);
  if (!ino.ok()) return ino.err();
  if (r.getReplayed() && !mayReplayInode(c.store, c.client, *ino)) return Errno::INVAL;
  auto cookie = c.store.freeCookie(parent->ino, name);
  if (!cookie.ok()) return cookie.err();

  if (r.getReplayed()) spendSpareInode(c.store, c.client, *ino);
  useInodeNumber(c.store, *ino);
  auto inode = addNew(c, r, *ino, *parent);
  beginName(c, parent->ino, *cookie, {*ino, r.getKind(), textOf(name)});
  c.changes.created(inode, parent->ino, name);
  if (directory) parent->nlink += 1;
  stampModify(*parent, c.now);
  c.store.putInode(*parent);
  out.ino = *ino;
  return Errno::OK;
}

}  // namespace dfs::meta
