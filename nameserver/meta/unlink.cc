// Removing names: unlink and rmdir. What loses its last name becomes an orphan; `reap` frees it
// when nobody holds it (G4).

#include "nameserver/meta/history/permission_saving.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/directory_settings.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_table.h"
#include "nameserver/meta/subtree.h"

namespace dfs::meta {

void dropName(Context& c, InodeId directory, Bytes name, Inode& victim, Answer& out) {
  if (victim.directory()) saveSettings(c.store, victim);
  victim.nlink = victim.directory() ? 0 : victim.nlink - 1;
  stampChange(victim, c.now);
  c.store.putInode(victim);
  if (victim.nlink == 0) {
    c.store.addOrphan(victim.ino);
    savePermissionsAtRemoval(c.store, victim.ino, directory);
    noteHome(c.store, victim.ino, directory);
    noteOrphanQuota(c.store, victim, directory);
    noteOrphanPolicy(c.store, victim, directory);
  }
  if (victim.directory()) {
    adoptSnapshots(c.store, victim.ino, directory, name);
    for (auto& job : backupJobsOn(c.store, victim.ino)) eraseBackupJob(c.store, job);
  }
  out.ino = victim.ino;
  out.links = victim.nlink;
}

Errno mayDelete(Context& c, const Inode& directory, const Inode& victim, bool asDirectory) {
  if (!c.caller.may(directory, kMayWrite)) return Errno::ACCESS;
  if (!c.caller.mayRemove(directory, victim)) return Errno::PERM;
  if (asDirectory && !victim.directory()) return Errno::NOT_DIR;
  if (!asDirectory && victim.directory()) return Errno::IS_DIR;
  return Errno::OK;
}

Errno applyUnlink(Context& c, schema::Unlink::Reader r, Answer& out) {
  auto parent = searchDirectory(c, InodeId(r.getParent()));
  if (!parent.ok()) return parent.err();
  Bytes name = r.getName();
  auto refusal = checkName(name);
  if (refusal != Errno::OK) return refusal;
  auto last = lastName(name);
  if (last != LastName::NORMAL && !r.getDirectory()) return Errno::IS_DIR;
  if (last == LastName::DOT) return Errno::INVAL;
  if (last == LastName::DOT_DOT) return Errno::NOT_EMPTY;

  KJ_IF_MAYBE(found, c.store.findName(parent->ino, name)) {
    auto victim = KJ_ASSERT_NONNULL(c.store.inode(found->entry.ino), "an entry without an inode");
    refusal = mayDelete(c, *parent, victim, r.getDirectory());
    if (refusal != Errno::OK) return refusal;
    if (victim.directory() && !c.store.emptyDirectory(victim.ino)) return Errno::NOT_EMPTY;

    c.changes.willChange(victim);
    endName(c, parent->ino, found->cookie, victim, schema::Ending::DELETED);
    if (victim.directory()) parent->nlink -= 1;
    stampModify(*parent, c.now);
    c.store.putInode(*parent);
    dropName(c, parent->ino, name, victim, out);
    c.changes.removed(victim, parent->ino, name);
    return Errno::OK;
  }
  return Errno::NO_ENT;
}

}  // namespace dfs::meta
