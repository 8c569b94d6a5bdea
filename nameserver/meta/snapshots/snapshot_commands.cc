// Creating, removing, holding and scheduling snapshots. None of them touches a file.

#include "common/base/limits.h"
#include "nameserver/meta/history/enforced_rules.h"
#include "nameserver/meta/history/permission_saving.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_holds.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs::meta {
namespace {

using SnapshotChange = schema::SnapshotChange;

constexpr uint32_t kUsersShare = 4;  // of the cluster's limits; the rest is the administrator's

SnapshotOwner ownerOf(const Context& c, SnapshotChange::Reader r) {
  return {c.caller.uid, r.getAdmin()};
}

uint32_t limitFor(SnapshotChange::Reader r, uint32_t max) {
  return r.getAdmin() ? max : max / kUsersShare;
}

Errno mayTakeSnapshots(Context& c, SnapshotChange::Reader r) {
  // What snapshots hold counts against no quota, so they would be a way around one.
  auto directory = searchDirectory(c, InodeId(r.getDirectory()));
  if (!directory.ok() || r.getAdmin()) return directory.err();
  bool may = c.caller.owns(*directory) && !touchesQuota(c.store, directory->ino) &&
             !touchesEnforcedRule(c.store, directory->ino);
  return may ? Errno::OK : Errno::PERM;
}

Outcome<uint64_t> checkCreation(Context& c, SnapshotChange::Reader r) {
  if (auto err = mayTakeSnapshots(c, r); err != Errno::OK) return err;
  auto create = r.getCreate();
  InodeId directory(r.getDirectory());
  if (checkName(create.getName()) != Errno::OK || lastName(create.getName()) != LastName::NORMAL)
    return Errno::INVAL;
  auto schedule = findSchedule(c.store, directory, create.getEverySec());
  if (create.getEverySec() != 0 && !schedule) return Errno::NO_ENT;
  uint32_t scheduled = 0;
  bool replacesOne = false;
  auto others = snapshotsOn(c.store, directory);
  for (auto& other : others) {
    if (schedule && schedule->owns(other) && ++scheduled >= schedule->keep)
      replacesOne = replacesOne || !isHeldOrPinned(c.store, other.id);
    if (other.name != textOf(create.getName())) continue;
    if (other.token != create.getToken()) return Errno::EXIST;
    return other.id;
  }
  if (isClosedTo(c.store, directory, SessionId(r.getSession()))) return Errno::BUSY;
  if (replacesOne) return uint64_t{0};
  if (others.size() >= limitFor(r, kSnapshotsPerDirectoryMax) ||
      snapshotSums(c.store).count >= limitFor(r, kSnapshotsMax))
    return Errno::OVERFLOW;
  return uint64_t{0};
}

Errno checkSchedule(Context& c, SnapshotChange::Reader r) {
  auto wanted = r.getSchedule();
  if (wanted.getEverySec() == 0 || wanted.getKeep() > limitFor(r, kScheduleKeepMax))
    return Errno::INVAL;
  auto old = findSchedule(c.store, InodeId(r.getDirectory()), wanted.getEverySec());
  if (old && !ownerOf(c, r).mayChange(old->owner)) return Errno::PERM;
  if (wanted.getKeep() == 0) return Errno::OK;
  if (!old && schedulesOn(c.store, InodeId()).size() >= limitFor(r, kSchedulesMax))
    return Errno::OVERFLOW;
  return mayTakeSnapshots(c, r);
}

Errno checkRemoval(Context& c, SnapshotChange::Reader r, const SnapshotRecord& snapshot) {
  auto caller = ownerOf(c, r);
  if (!caller.mayChange(snapshot.owner)) return Errno::PERM;
  for (auto& [pin, user] : pinsOn(c.store, snapshot.id)) {
    if (!r.getForce() || (user.admin && !caller.admin)) return Errno::BUSY;
  }
  return holdOn(c.store, snapshot.id) || isLastCopy(c.store, snapshot.id) ? Errno::BUSY : Errno::OK;
}

Errno checkHoldChange(Context& c, SnapshotChange::Reader r) {
  auto snapshot = findSnapshot(c.store, r.isHold() ? r.getHold() : r.getRelease());
  if (!snapshot) return Errno::NO_ENT;
  auto owner = snapshot->owner;
  if (r.isRelease()) owner = holdOn(c.store, snapshot->id).value_or(owner);
  return ownerOf(c, r).mayChange(owner) ? Errno::OK : Errno::PERM;
}

Errno changeHolds(Context& c, SnapshotChange::Reader r) {
  if (!supportsHolds(c.store)) return Errno::INVAL;
  auto caller = ownerOf(c, r);
  if (r.isHold() && caller.mayChange(holdOn(c.store, r.getHold()).value_or(caller)))
    putHold(c.store, r.getHold(), caller);
  if (r.isRelease()) eraseHold(c.store, r.getRelease());
  if (r.isPin()) putPin(c.store, {r.getPin().getSnapshot(), r.getPin().getToken()}, caller);
  if (r.isUnpin()) erasePin(c.store, {r.getUnpin().getSnapshot(), r.getUnpin().getToken()});
  return Errno::OK;
}

void applyRetention(Store& store, const ScheduleRecord& schedule) {
  uint32_t kept = 0;
  for (auto& snapshot : snapshotsOn(store, schedule.directory)) {
    if (schedule.owns(snapshot) && ++kept > schedule.keep && !isHeldOrPinned(store, snapshot.id))
      removeSnapshot(store, snapshot);
  }
}

uint64_t createSnapshot(Context& c, SnapshotChange::Reader r) {
  auto create = r.getCreate();
  InodeId directory(r.getDirectory());
  auto id = addSnapshot(c.store, {.directory = directory,
                                  .home = directory,
                                  .name = textOf(create.getName()),
                                  .created = c.now,
                                  .owner = ownerOf(c, r),
                                  .token = create.getToken(),
                                  .everySec = create.getEverySec(),
                                  .size = totalsOf(c.store, directory).usage});
  savePermissionsAtSnapshot(c.store, id, directory);
  if (auto schedule = findSchedule(c.store, directory, create.getEverySec())) {
    schedule->lastSec = c.now.sec;
    putSchedule(c.store, *schedule);
    applyRetention(c.store, *schedule);
  }
  return id;
}

void setSchedule(Context& c, SnapshotChange::Reader r) {
  ScheduleRecord schedule{InodeId(r.getDirectory()), r.getSchedule().getEverySec(),
                          r.getSchedule().getKeep(), ownerOf(c, r)};
  if (auto old = findSchedule(c.store, schedule.directory, schedule.everySec))
    schedule.lastSec = old->lastSec;
  putSchedule(c.store, schedule);
  if (schedule.keep != 0) applyRetention(c.store, schedule);
}

}  // namespace

Outcome<uint64_t> checkSnapshotChange(Context& c, SnapshotChange::Reader r) {
  if (r.isCreate()) return checkCreation(c, r);
  auto err = Errno::INVAL;
  if (r.isSchedule()) err = checkSchedule(c, r);
  if (r.isRemove()) {
    auto snapshot = findSnapshot(c.store, r.getRemove());
    if (!snapshot) return r.getRemove();
    err = checkRemoval(c, r, *snapshot);
  }
  if (r.isHold() || r.isRelease()) err = checkHoldChange(c, r);
  if (r.isPin()) err = findSnapshot(c.store, r.getPin().getSnapshot()) ? Errno::OK : Errno::NO_ENT;
  if (r.isUnpin()) err = Errno::OK;
  if (err != Errno::OK) return err;
  return uint64_t{0};
}

Errno applySnapshotChange(Context& c, SnapshotChange::Reader r, Answer& out) {
  auto done = checkSnapshotChange(c, r);
  if (!done.ok()) return done.err();
  if (r.isCreate()) {
    out.count = *done != 0 ? *done : createSnapshot(c, r);
  } else if (r.isSchedule()) {
    setSchedule(c, r);
  } else if (!r.isRemove()) {
    return changeHolds(c, r);
  } else if (auto snapshot = findSnapshot(c.store, r.getRemove())) {
    for (auto& [pin, user] : pinsOn(c.store, snapshot->id)) erasePin(c.store, pin);
    removeSnapshot(c.store, *snapshot);
  }
  return Errno::OK;
}

}  // namespace dfs::meta
