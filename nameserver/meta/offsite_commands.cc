// Changing mirrors and backup jobs, and refusing what would change a sealed tree.

#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "nameserver/meta/offsite_table.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshot_table.h"

#include <algorithm>

namespace dfs::meta {
namespace {

bool isValidMirror(Store& store, const MirrorInfo& mirror) {
  auto longest = std::max({mirror.source.size(), mirror.error.size(), mirror.checkpoint.size()});
  if (longest > kMirrorTextBytesMax || mirror.everySec == 0) return false;
  if (mirror.keep == 0 || mirror.keep > kScheduleKeepMax) return false;
  return mirror.snapshot == 0 ||
         findSnapshot(store, mirror.snapshot).value_or(SnapshotRecord()).directory ==
             mirror.directory;
}

Errno addMirror(Context& c, MirrorInfo mirror, SessionId sender) {
  auto directory = searchDirectory(c, mirror.directory);
  if (!directory.ok()) return directory.err();
  if (mirror.directory == kRootInode) return Errno::PERM;
  if (!isValidMirror(c.store, mirror)) return Errno::INVAL;
  auto others = allMirrors(c.store);
  for (auto& other : others) {
    if (other.directory == mirror.directory && other.id == mirror.id) return Errno::OK;
    if (c.store.within(other.directory, mirror.directory) ||
        c.store.within(mirror.directory, other.directory))
      return Errno::EXIST;
  }
  if (others.size() >= kMirrorsMax) return Errno::OVERFLOW;
  mirror.since = c.now;
  mirror.receiver = sender;
  putMirror(c.store, mirror);
  return Errno::OK;
}

Errno claimMirror(Store& store, InodeId directory, SessionId sender) {
  auto mirror = mirrorOn(store, directory);
  if (!mirror) return Errno::NO_ENT;
  if (mirror->receiver && mirror->receiver != sender) return Errno::BUSY;
  mirror->receiver = sender;
  putMirror(store, *mirror);
  return Errno::OK;
}

Errno updateMirror(Store& store, MirrorInfo mirror, SessionId sender) {
  auto old = mirrorOn(store, mirror.directory);
  if (!old) return Errno::NO_ENT;
  if (old->receiver != sender) return Errno::BUSY;
  if (!isValidMirror(store, mirror)) return Errno::INVAL;
  mirror.receiver = sender;
  putMirror(store, mirror);
  return Errno::OK;
}

Errno removeMirror(Store& store, InodeId directory, SessionId sender) {
  auto mirror = mirrorOn(store, directory);
  if (mirror && mirror->receiver != sender) return Errno::BUSY;
  eraseMirror(store, directory);
  return Errno::OK;
}

Errno recordBackupJob(Context& c, const BackupJob& job) {
  auto directory = searchDirectory(c, job.directory);
  if (!directory.ok()) return directory.err();
  if (checkName(bytesOf(job.name)) != Errno::OK || job.overdueSec == 0) return Errno::INVAL;
  if (!hasBackupJob(c.store, job) && backupJobsOn(c.store, InodeId()).size() >= kBackupJobsMax)
    return Errno::OVERFLOW;
  putBackupJob(c.store, job);
  return Errno::OK;
}

std::vector<uint64_t> inodesChangedBy(schema::Command::Do::Reader what) {
  // Without those that only lose a name. Access times are no change.
  using Do = schema::Command::Do;
  switch (what.which()) {
    case Do::CREATE:
      return {what.getCreate().getParent()};
    case Do::LINK:
      return {what.getLink().getParent(), what.getLink().getIno()};
    case Do::UNLINK:
      return {what.getUnlink().getParent()};
    case Do::RENAME:
      return {what.getRename().getFromParent(), what.getRename().getToParent()};
    case Do::SETATTR:
      if (what.getSetattr().getAccess()) return {};
      return {what.getSetattr().getIno()};
    case Do::SETXATTR:
      return {what.getSetxattr().getIno()};
    case Do::PUBLISH:
      return {what.getPublish().getIno()};
    case Do::PUNCH:
      return {what.getPunch().getIno()};
    case Do::CLONE:
      return {what.getClone().getTo()};
    default:
      return {};
  }
}

bool namesMirror(Store& store, uint64_t parent, Bytes name) {
  KJ_IF_MAYBE(found, store.findName(InodeId(parent), name)) {
    return mirrorOn(store, found->entry.ino).has_value();
  }
  return false;
}

}  // namespace

Errno applyOffsiteChange(Context& c, schema::OffsiteChange::Reader r) {
  if (!c.store.hasFormat(kNameStoreFormatOfMirrors)) return Errno::NOT_SUP;
  SessionId sender(r.getSession());
  if (!c.store.has(Table::SESSION, key(sender.value))) return Errno::STALE;
  switch (r.which()) {
    case schema::OffsiteChange::ADD_MIRROR:
      return addMirror(c, fromWire(r.getAddMirror()), sender);
    case schema::OffsiteChange::CLAIM_MIRROR:
      return claimMirror(c.store, InodeId(r.getClaimMirror()), sender);
    case schema::OffsiteChange::PUT_MIRROR:
      return updateMirror(c.store, fromWire(r.getPutMirror()), sender);
    case schema::OffsiteChange::REMOVE_MIRROR:
      return removeMirror(c.store, InodeId(r.getRemoveMirror()), sender);
    case schema::OffsiteChange::PUT_BACKUP_JOB:
      return recordBackupJob(c, fromWire(r.getPutBackupJob()));
    case schema::OffsiteChange::REMOVE_BACKUP_JOB:
      eraseBackupJob(c.store, fromWire(r.getRemoveBackupJob()));
      return Errno::OK;
  }
  return Errno::INVAL;
}

Errno checkSeals(Context& c, schema::Command::Do::Reader what) {
  if (!hasMirrors(c.store)) return Errno::OK;
  for (auto ino : inodesChangedBy(what)) {
    if (isSealedFor(c.store, InodeId(ino), c.client)) return Errno::RO_FS;
  }
  bool movesMirror = false;
  if (what.isUnlink()) {
    movesMirror = namesMirror(c.store, what.getUnlink().getParent(), what.getUnlink().getName());
  } else if (what.isRename()) {
    auto r = what.getRename();
    movesMirror = namesMirror(c.store, r.getFromParent(), r.getFromName()) ||
                  namesMirror(c.store, r.getToParent(), r.getToName());
  }
  return movesMirror ? Errno::BUSY : Errno::OK;
}

}  // namespace dfs::meta
