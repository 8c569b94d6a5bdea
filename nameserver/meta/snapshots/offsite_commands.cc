// Changing mirrors and backup jobs, and refusing what would change a sealed tree.

#include "common/base/limits.h"
#include "common/posix/command_traits.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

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

bool namesMirror(Store& store, InodeId parent, Bytes name) {
  KJ_IF_MAYBE(found, store.findName(parent, name)) {
    return mirrorOn(store, found->entry.ino).has_value();
  }
  return false;
}

}  // namespace

Errno applyOffsiteChange(Context& c, schema::OffsiteChange::Reader r) {
  if (!c.store.supports(Feature::MIRRORS)) return Errno::NOT_SUP;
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
  if (what.isPublish() && isRelocation(c.store, what.getPublish())) return Errno::OK;
  auto traits = traitsOf(what);
  for (auto ino : traits.changed()) {
    if (isSealedFor(c.store, ino, c.client)) return Errno::RO_FS;
  }
  for (auto& entry : traits.entries) {
    if (entry.mayExist && namesMirror(c.store, entry.directory, entry.name)) return Errno::BUSY;
  }
  return Errno::OK;
}

}  // namespace dfs::meta
