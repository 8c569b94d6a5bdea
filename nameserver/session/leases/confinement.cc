#include "nameserver/session/leases/confinement.h"

#include "common/cluster/versions.h"
#include "common/posix/restricted_commands.h"
#include "common/posix/xattr.h"
#include "common/text/split.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/quotas/quota_records.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"

namespace dfs {
namespace {

bool isWritableWithoutRoot(Queries& queries, const InodeAttr& directory) {
  // By some user, since a squashed client can assert any other id. An owner can change the mode.
  // Nothing that a holder may do, such as setting a user attribute, must change the answer (D2).
  bool hasAcl = directory.xattrs && queries.getxattr(directory.ino, kAccessAclName).ok();
  bool byGroup = directory.gid != 0 && !hasAcl && (directory.mode & 030) == 030;
  return directory.uid != 0 || byGroup || (directory.mode & 03) == 03;
}

Errno firstError(Errno first, Errno second) {
  return first != Errno::OK ? first : second;
}

Errno accessIf(bool permitted) {
  return permitted ? Errno::OK : Errno::ACCESS;
}

}  // namespace

// --- reading ---

Errno Confinement::see(InodeId ino) {
  return holds(ino) && !tree_.isDirectory(ino) ? Errno::OK : tree_.reach(ino);
}

Errno Confinement::seeInside(InodeId ino) {
  return tree_.reach(ino) == Errno::STALE ? Errno::STALE : see(ino);
}

Errno Confinement::search(InodeId directory) {
  bool isPermitted = tree_.maySearch(directory) || !tree_.isDirectory(directory);
  return firstError(tree_.reach(directory), accessIf(isPermitted));
}

Errno Confinement::read(InodeId ino) {
  return firstError(see(ino), accessIf(tree_.mayRead(ino)));
}

Errno Confinement::list(InodeId directory) {
  return firstError(search(directory), read(directory));
}

Errno Confinement::readXattr(InodeId ino, Bytes name) {
  auto space = xattrSpace(meta::textOf(name));
  if (space.ok() && *space == XattrSpace::USER) return read(ino);
  auto& restrictions = tree_.restrictions();
  bool isHidden = space.ok() && *space == XattrSpace::TRUSTED && restrictions.fixedUser &&
                  restrictions.uid != 0;
  return firstError(see(ino), isHidden ? Errno::NO_DATA : Errno::OK);
}

Errno Confinement::scope(schema::PastScope::Reader scope) {
  InodeId directory(scope.getDirectory());
  if (auto err = search(directory); err != Errno::OK) return err;
  auto names = split(meta::textOf(scope.getPath()), '/');
  for (auto& name : names) {
    if (name == "." || name == "..") return Errno::NO_ENT;
  }
  bool isHidden = !names.empty() && tree_.hides(directory, meta::bytesOf(names.front()));
  return isHidden ? Errno::NO_ENT : Errno::OK;
}

BlockRight Confinement::blockRight(BlockId block) {
  auto right = tree_.blockRight(
      block, session_, [this](InodeId ino) { return holds(ino) && !leases_.isOnlyOffered(ino); });
  if (right.readableBytes == kBlockBytes) return right;
  auto inSnapshots = queries_.snapshots(tree_.restrictions()).readableBytes(block);
  return {kj::max(right.readableBytes, inSnapshots), right.writable};
}

// --- leases and locks ---

Errno Confinement::lease(InodeId ino) {
  if (isReadOnly()) return Errno::RO_FS;
  // The holder copies parts of blocks, so writing takes the right to read.
  if (auto err = read(ino); err != Errno::OK) return err;
  if (!tree_.mayWrite(ino)) return Errno::ACCESS;
  return tree_.isPrivileged(ino) ? Errno::PERM : Errno::OK;
}

bool Confinement::mayWriteBehind() {
  auto& restrictions = tree_.restrictions();
  return restrictions.rootSquash && tree_.top() == kRootInode && !restrictions.readOnly &&
         !restrictions.fixedUser;
}

bool Confinement::mayHold(InodeId ino) {
  auto attr = queries_.getattr(ino);
  if (!attr.ok() || queries_.isSealedFor(ino, session_)) return false;
  if (attr->kind != schema::Kind::DIRECTORY) return lease(ino) == Errno::OK;
  if (auto store = queries_.store(); meta::hasDefaultQuota(store, ino)) return false;  // Q10
  // The root has a hidden name, and every path begins there.
  return mayWriteBehind() && ino != kRootInode && tree_.reach(ino) == Errno::OK &&
         isWritableWithoutRoot(queries_, *attr);
}

bool Confinement::isUnusedNumber(InodeId ino) {
  auto store = queries_.store();
  return meta::isUnusedNumberOf(store, session_, ino);
}

std::vector<InodeId> Confinement::leasesOutside() {
  auto held = leases_.heldBy(session_);
  std::erase_if(held, [this](InodeId ino) {
    return tree_.reach(ino) != Errno::STALE || isUnusedNumber(ino);
  });
  return held;
}

bool Confinement::mayClaim(schema::Session::Claim::Reader claim, uint64_t firstSequence) {
  InodeId ino(claim.getIno());
  // An invented sequence would move the numbering of everybody's grants.
  bool wasGranted =
      claim.getSequence() < firstSequence || leases_.isHeld(ino, session_, claim.getSequence());
  return wasGranted && (isUnusedNumber(ino) || mayHold(ino));
}

Errno Confinement::lock(const FileLock& lock) {
  if (lock.kind == LockKind::NONE) return Errno::OK;
  if (auto err = read(lock.ino); err != Errno::OK || lock.kind == LockKind::READ) return err;
  if (isReadOnly()) return Errno::RO_FS;
  return accessIf(lock.space == LockSpace::FLOCK || tree_.mayWrite(lock.ino));
}

// --- commands ---

Errno Confinement::command(schema::Command::Reader command) {
  using What = schema::Command::Do;
  if (isReadOnly()) return Errno::RO_FS;
  auto what = command.getDo();
  switch (what.which()) {
    case What::CREATE:
      return create(what.getCreate());
    case What::LINK:
      return link(what.getLink());
    case What::UNLINK:
      return changeName(what.getUnlink().getParent(), what.getUnlink().getName());
    case What::RENAME: {
      auto r = what.getRename();
      return firstError(changeName(r.getFromParent(), r.getFromName()),
                        changeName(r.getToParent(), r.getToName()));
    }
    case What::SETATTR:
      return setattr(what.getSetattr());
    case What::SETXATTR:
      return setxattr(what.getSetxattr());
    case What::PUBLISH: {
      InodeId ino(what.getPublish().getIno());
      bool passesSeal = what.getPublish().getRelocates() && queries_.isSealedFor(ino, session_);
      return firstError(lease(ino), passesSeal ? Errno::RO_FS : Errno::OK);
    }
    case What::PUNCH:
      return lease(InodeId(what.getPunch().getIno()));
    case What::CLONE:
      if (what.getClone().getAnyPool()) return Errno::PERM;
      return firstError(readIn(what.getClone().getSnapshot(), InodeId(what.getClone().getFrom())),
                        lease(InodeId(what.getClone().getTo())));
    case What::ACCESSED:
    case What::DELETE_ORPHANS:
      return Errno::OK;  // rewrite() takes out what is not the session's
    default:
      return Errno::INVAL;
  }
}

Errno Confinement::readIn(uint64_t snapshot, InodeId file) {
  if (snapshot == 0) return read(file);
  bool may = queries_.snapshots(tree_.restrictions()).mayRead(snapshot, file);
  return may ? Errno::OK : Errno::STALE;
}

Errno Confinement::changeName(uint64_t directory, Bytes name) {
  InodeId ino(directory);
  return firstError(search(ino), accessIf(!tree_.hides(ino, name)));
}

Errno Confinement::create(schema::Create::Reader create) {
  // The state machine checks the number of a replayed one that has a name (meta/spare_inodes.h).
  bool mayReplay = mayWriteBehind() && !create.getUnnamed();
  bool isRefused = createsPrivilege(create) || (create.getReplayed() && !mayReplay);
  return firstError(changeName(create.getParent(), create.getName()),
                    isRefused ? Errno::PERM : Errno::OK);
}

Errno Confinement::link(schema::Link::Reader link) {
  // A lease is not enough: the link would bring back a file that was moved out.
  InodeId ino(link.getIno());
  auto err = firstError(tree_.reach(ino), changeName(link.getParent(), link.getName()));
  return firstError(err, tree_.isPrivileged(ino) ? Errno::PERM : Errno::OK);
}

Errno Confinement::setattr(schema::Setattr::Reader setattr) {
  InodeId ino(setattr.getIno());
  auto set = setattr.getSet();
  // A lease on a file that was moved out covers its contents, not who may use it.
  bool setsRights = set.getMode() || set.getUid() || set.getGid();
  if (auto err = setsRights ? seeInside(ino) : see(ino); err != Errno::OK) return err;
  auto attr = queries_.getattr(ino);
  if (!attr.ok()) return attr.err();
  if (setattr.getOpenForWrite() && !tree_.mayWrite(ino)) return Errno::ACCESS;
  bool isFile = attr->kind == schema::Kind::FILE;
  if (isFile && set.getMode() && (setattr.getMode() & kSetIdBits) != 0) return Errno::PERM;
  if (!tree_.isPrivileged(ino)) return Errno::OK;
  bool endsPrivilege = isFile && !queries_.getxattr(ino, kCapabilityName).ok();
  bool isRefused =
      set.getUid() || set.getGid() || set.getSize() || (set.getMode() && !endsPrivilege);
  return isRefused ? Errno::PERM : Errno::OK;
}

Errno Confinement::setxattr(schema::Setxattr::Reader setxattr) {
  InodeId ino(setxattr.getIno());
  if (auto err = seeInside(ino); err != Errno::OK) return err;
  auto space = xattrSpace(meta::textOf(setxattr.getName()));
  if (!space.ok() || *space == XattrSpace::USER) return space.err();
  bool isAcl = *space == XattrSpace::ACCESS_ACL || *space == XattrSpace::DEFAULT_ACL;
  return isAcl && !tree_.isPrivileged(ino) ? Errno::OK : Errno::PERM;
}

// --- what the client asserts ---

void Confinement::rewrite(schema::Credentials::Builder credentials) const {
  mapCredentials(tree_.restrictions(), credentials);
}

void Confinement::rewrite(schema::Command::Builder command) {
  rewrite(command.getCredentials());
  auto what = command.getDo();
  // A removal or rename with that mark is refused (D5).
  bool takesName = what.isUnlink() || what.isRename();
  if (!what.isCreate() && !what.isLink() && !takesName)
    command.getCredentials().setAcknowledged(false);
  if (command.hasNotes()) {
    for (auto note : command.getNotes()) {
      if (lease(InodeId(note.getIno())) != Errno::OK) note.setIno(0);
    }
  }
  if (what.isAccessed()) {
    for (auto access : what.getAccessed()) {
      if (read(InodeId(access.getIno())) != Errno::OK) access.setIno(0);
    }
  } else if (what.isDeleteOrphans()) {
    auto blocks = what.getDeleteOrphans();
    for (unsigned i = 0; i < blocks.size(); ++i) {
      if (queries_.handedOutTo(BlockId(blocks[i])).orDefault(SessionId()) != session_)
        blocks.set(i, 0);
    }
  }
}

void Confinement::rewrite(schema::PastScope::Builder scope) {
  rewrite(scope.getCredentials());
  scope.setRoot(historyRoot(InodeId(scope.getRoot())).value);
}

InodeId Confinement::historyRoot(InodeId wanted) {
  return !wanted || tree_.contains(wanted) ? wanted : tree_.top();
}

}  // namespace dfs
