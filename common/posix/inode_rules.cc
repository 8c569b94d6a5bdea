#include "common/posix/inode_rules.h"

#include "common/posix/file_time.h"

namespace dfs {

bool Rights::in(uint32_t group) const {
  if (group == gid) return true;
  for (auto g : groups) {
    if (g == group) return true;
  }
  return false;
}

bool Rights::owns(const InodeState& inode) const {
  OwnerIds owner{inode.uid, std::nullopt};
  return uid == inode.uid || holds(uid, capabilities, scope, Capability::FOWNER, &owner);
}

bool Rights::mayRemove(const InodeState& directory, const InodeState& victim) const {
  return (directory.mode & kSticky) == 0 || uid == directory.uid || uid == victim.uid ||
         has(Capability::FOWNER, victim);
}

bool Rights::mayKeepSetGid(const InodeState& inode) const {
  return in(inode.gid) || has(Capability::FSETID, inode);
}

Rights rightsOf(schema::Credentials::Reader credentials) {
  Rights rights{credentials.getUid(), credentials.getGid(), credentials.getGroups(),
                credentials.getCapabilities()};
  if (credentials.hasScope()) rights.scope = fromWire(credentials.getScope());
  return rights;
}

Rights rightsOfOpener(schema::Credentials::Reader credentials) {
  // Such a mount has taken FSETID from every caller in another user namespace.
  auto rights = rightsOf(credentials);
  if (!rights.scope && !rights.has(Capability::FSETID)) rights.capabilities = 0;
  return rights;
}

void stampChange(InodeState& inode, const Time& now) {
  inode.ctime = timeOfChange(inode.ctime, now);
}

void stampModify(InodeState& inode, const Time& now) {
  inode.mtime = inode.mtimeSet ? now : timeOfChange(inode.mtime, now);
  inode.mtimeSet = false;
  stampChange(inode, now);
}

void clearSetId(InodeState& inode, bool mayKeepGroup) {
  inode.mode &= ~kSetUid;
  if ((inode.mode & kGroupExec) != 0 || !mayKeepGroup) inode.mode &= ~kSetGid;
}

void inherit(const Rights& maker, const InodeState& parent, bool isDirectory, InodeState& made) {
  made.uid = maker.uid;
  made.gid = maker.gid;
  if ((parent.mode & kSetGid) == 0) return;
  made.gid = parent.gid;
  if (isDirectory) {
    made.mode |= kSetGid;
  } else if ((made.mode & kGroupExec) != 0 && !maker.mayKeepSetGid(parent)) {
    made.mode &= ~kSetGid;
  }
}

void setModeAndOwner(const Rights& by, schema::Setattr::Reader how, bool isDirectory, InodeState& inode) {
  auto set = how.getSet();
  bool keepsGroup = by.mayKeepSetGid(inode);
  if (set.getUid()) inode.uid = how.getUid();
  if (set.getGid()) inode.gid = how.getGid();
  if (set.getMode()) {
    inode.mode = how.getMode() & kModeBits;
    if (!by.mayKeepSetGid(inode)) inode.mode &= ~kSetGid;
  }
  bool given = set.getUid() || set.getGid();
  if (!isDirectory && (given || how.getKillSetId())) clearSetId(inode, keepsGroup);
}

void setModeByAcl(const Rights& by, const Acl& acl, InodeState& inode) {
  inode.mode = acl.toMode(inode.mode);
  if (!by.mayKeepSetGid(inode)) inode.mode &= ~kSetGid;
}

void setTimes(schema::Setattr::Reader how, const Time& now, InodeState& inode) {
  auto set = how.getSet();
  if (set.getSize()) {
    stampModify(inode, now);
  } else {
    stampChange(inode, now);
  }
  if (set.getAtimeNow()) {
    inode.atime = now;
  } else if (set.getAtime()) {
    inode.atime = fromWire(how.getAtime());
  }
  if (set.getMtimeNow()) {
    if (!set.getSize()) inode.mtime = inode.ctime;
    inode.mtimeSet = false;
  } else if (set.getMtime()) {
    inode.mtime = fromWire(how.getMtime());
    inode.mtimeSet = true;
  }
}

}  // namespace dfs
