// chmod, chown, utimes and truncation in one command, as the kernel sends them.

#include "common/base/limits.h"
#include "common/posix/file_time.h"
#include "nameserver/meta/history/permission_saving.h"
#include "nameserver/meta/operations.h"

namespace dfs::meta {
namespace {

bool valid(const Time& t) {
  return t.nsec < 1'000'000'000;
}

Errno checkSize(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  if (inode.directory()) return Errno::IS_DIR;
  if (inode.kind != Kind::FILE) return Errno::INVAL;
  if (!r.getOpenForWrite() && !c.caller.may(inode, kMayWrite)) return Errno::ACCESS;
  if (r.getSize() > kFileBytesMax) return Errno::TOO_LARGE;
  return Errno::OK;
}

Errno checkOwner(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  auto set = r.getSet();
  bool owner = c.caller.uid == inode.uid;
  bool mayChown = c.caller.has(Capability::CHOWN, inode);
  if (set.getUid()) {
    if (r.getUid() == UINT32_MAX) return Errno::INVAL;
    if (!mayChown && !(owner && r.getUid() == inode.uid)) return Errno::PERM;
  }
  if (set.getGid()) {
    if (r.getGid() == UINT32_MAX) return Errno::INVAL;
    bool member = r.getGid() == inode.gid || c.caller.in(r.getGid());
    if (!mayChown && !(owner && member)) return Errno::PERM;
  }
  return Errno::OK;
}

Errno checkTimes(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  auto set = r.getSet();
  bool atime = set.getAtime() || set.getAtimeNow();
  bool mtime = set.getMtime() || set.getMtimeNow();
  if (!atime && !mtime) return Errno::OK;
  bool atimeGiven = atime && !set.getAtimeNow();
  bool mtimeGiven = mtime && !set.getMtimeNow();
  if (atimeGiven && !valid(fromWire(r.getAtime()))) return Errno::INVAL;
  if (mtimeGiven && !valid(fromWire(r.getMtime()))) return Errno::INVAL;
  if (c.caller.owns(inode)) return Errno::OK;
  // Who may write may set both times to now. One alone is a matter of the owner, but for the mtime
  // that comes along with a truncation.
  bool truncation = set.getSize();
  bool touch = !atimeGiven && !mtimeGiven && (truncation || (atime && mtime));
  if (!touch) return Errno::PERM;
  return truncation || c.caller.may(inode, kMayWrite) ? Errno::OK : Errno::ACCESS;
}

bool takesSetIdAway(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  // Where the kernel does it itself it changes the mode in the name of whoever is about to write.
  uint32_t left = inode.mode & ~(r.getMode() & kModeBits);
  bool only = (r.getMode() & kModeBits & ~inode.mode) == 0 && (left & ~(kSetUid | kSetGid)) == 0;
  return only && (r.getOpenForWrite() || c.caller.may(inode, kMayWrite));
}

bool isChownOfNothing(schema::Setattr::Reader r) {
  // chown(-1, -1). A write says openForWrite.
  auto set = r.getSet();
  bool nothing = set.getMode() + set.getUid() + set.getGid() + set.getSize() + set.getAtime() +
                     set.getAtimeNow() + set.getMtime() + set.getMtimeNow() ==
                 0;
  return nothing && r.getKillSetId() && !r.getOpenForWrite();
}

Errno check(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  auto set = r.getSet();
  if (set.getSize()) {
    auto refusal = checkSize(c, inode, r);
    if (refusal != Errno::OK) return refusal;
  }
  auto refusal = checkOwner(c, inode, r);
  if (refusal != Errno::OK) return refusal;
  if (set.getMode()) {
    if (inode.kind == Kind::SYMLINK) return Errno::NOT_SUP;
    if (!c.caller.owns(inode) && !takesSetIdAway(c, inode, r)) return Errno::PERM;
  }
  if (isChownOfNothing(r) && !c.caller.owns(inode) && !inode.directory()) {
    // Anybody may, where no set-id bit would go.
    auto after = inode;
    clearSetId(after, c.caller.mayKeepSetGid(inode));
    if (after.mode != inode.mode) return Errno::PERM;
  }
  return checkTimes(c, inode, r);
}

void chmodAcl(Store& store, const Inode& inode) {
  auto acl = store.accessAcl(inode.ino);
  if (acl.empty()) return;
  acl.chmod(inode.mode);
  // As many bytes as before.
  KJ_ASSERT(store.putAcl(inode.ino, kAccessAclName, acl) == Errno::OK);
}

void followRights(Context& c, const Inode& inode, schema::Setattr::Reader r) {
  // What stands among the extended attributes.
  auto set = r.getSet();
  if (set.getMode()) chmodAcl(c.store, inode);
  bool given = set.getUid() || set.getGid() || set.getSize();
  if (given && !inode.directory()) c.store.eraseXattr(inode.ino, kCapabilityName);  // there or not
}

void recordSetattr(Context& c, const Inode& inode, schema::Setattr::Reader r, uint32_t modeBefore) {
  auto set = r.getSet();
  bool atime = set.getAtime() || set.getAtimeNow(), mtime = set.getMtime() || set.getMtimeNow();
  if (set.getSize()) c.changes.written(inode);
  if (set.getMode() || set.getUid() || set.getGid() || inode.mode != modeBefore ||
      (atime && mtime)) {
    c.changes.changed(inode);
  } else if ((atime || mtime) && !set.getSize()) {
    c.changes.changed(inode, atime ? Change::Detail::ATIME_ONLY : Change::Detail::MTIME_ONLY);
  }
}

void putAccess(Context& c, Inode& inode, Time at) {
  setAccessTime(inode, at);
  c.store.putInode(inode);
}

}  // namespace

void setAccessTime(Inode& inode, Time at) {
  // What the kernel has let somebody read needs no right here. The time comes after the others', so that the
  // rule of relatime does not ask for it again; but not after one that a program has set.
  inode.atime = laterThan(inode.ctime, at);
  if (!inode.mtimeSet && inode.mtime > inode.atime) inode.atime = laterThan(inode.mtime, at);
}

Errno applyAccessed(Context& c, capnp::List<schema::Access>::Reader all) {
  if (all.size() > kAccessesPerCommandMax) return Errno::INVAL;
  for (auto one : all) {
    if (!valid(fromWire(one.getAt()))) return Errno::INVAL;
  }
  for (auto one : all) {
    auto at = std::min(fromWire(one.getAt()), c.now);
    KJ_IF_MAYBE(inode, c.store.inode(InodeId(one.getIno()))) {
      // What has changed since has not been read.
      if (inode->ctime <= at) putAccess(c, *inode, at);
    }
  }
  return Errno::OK;
}

Errno applySetattr(Context& c, schema::Setattr::Reader r, Answer& out) {
  KJ_IF_MAYBE(inode, c.store.inode(InodeId(r.getIno()))) {
    if (r.getAccess()) {
      putAccess(c, *inode, c.now);
      out.ino = inode->ino;
      return Errno::OK;
    }
    auto refusal = check(c, *inode, r);
    if (refusal != Errno::OK) return refusal;

    auto set = r.getSet();
    if (set.getSize() && r.getSize() == 0) keepContents(c, *inode);
    if (set.getMtime()) noteTouch(c, *inode);
    if (set.getUid()) noteChown(c, *inode, r.getUid());
    if (set.getMode() || set.getUid() || set.getGid()) c.changes.willChange(*inode);
    auto modeBefore = inode->mode;
    auto permissions = Permissions::of(c.store, *inode);
    setModeAndOwner(c.caller, r, inode->directory(), *inode);
    followRights(c, *inode, r);
    savePermissionsAtChange(c, permissions, *inode);
    if (set.getSize()) {
      if (r.getSize() < inode->size) cutRows(c, *inode, r.getSize());
      inode->size = r.getSize();
    }
    setTimes(r, c.now, *inode);
    c.store.putInode(*inode);
    recordSetattr(c, *inode, r, modeBefore);
    out.ino = inode->ino;
    return Errno::OK;
  }
  return Errno::STALE;
}

}  // namespace dfs::meta
