#include "nameserver/meta/history/permission_saving.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/history/past_lineage.h"
#include "nameserver/meta/history/permission_sources.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>

namespace dfs::meta {
namespace {

bool savesPermissions(Store& store) {
  return store.supports(Feature::SAVED_PERMISSIONS);
}

bool admitSameUsers(const Permissions& a, const Permissions& b) {
  return ((a.mode ^ b.mode) & (a.revealing() * 011)) == 0 && a.uid == b.uid && a.gid == b.gid &&
         a.isUnknown == b.isUnknown && a.acl.entries() == b.acl.entries();
}

PermissionList flattened(Requirements requirements) {
  // One alternative stands for all, which can only narrow access.
  PermissionList list;
  for (auto& paths : requirements) {
    for (auto& path : paths) std::erase_if(path, [](auto& one) { return one.arePublic(); });
    auto& shortest = *std::ranges::min_element(paths, {}, &PermissionList::size);
    list.insert(list.end(), shortest.begin(), shortest.end());
  }
  return list;
}

void addLastPermissions(Store& store, InodeId removed, const PermissionList& more) {
  auto saved = loadPermissions(store, SnapshotKey::LAST_PERMISSIONS, removed.value);
  if (!saved && store.anyInode(removed) == nullptr) return;  // freed before format 8: stays unknown
  auto list = saved ? kj::mv(saved->list) : PermissionList();
  auto before = list.size();
  for (auto& one : more) {
    auto isSame = [&one](const Permissions& known) {
      return known.isAncestor == one.isAncestor && (!one.isAncestor || known.ino == one.ino) &&
             known.formerUid == one.formerUid && admitSameUsers(known, one);
    };
    if (one.ino != removed && !one.arePublic() && std::ranges::none_of(list, isSame))
      list.push_back(one);
  }
  if (list.size() != before)
    savePermissions(store, SnapshotKey::LAST_PERMISSIONS, removed.value, {.list = kj::mv(list)});
}

void passToPredecessor(Store& store, InodeId directory, const std::string& name, uint64_t before,
                       const Inode& from, const PermissionList& list) {
  // The versions before that one find them there.
  for (size_t i = 0; i < kNamesLookedAt; ++i) {
    auto earlier = lastEndedBefore(store, directory, name, before);
    if (!earlier) return;
    auto inode = heldInode(store, earlier->ino);
    if (inode.nlink == 0 && inode.kind == from.kind && inode.ino != from.ino)
      return addLastPermissions(store, inode.ino, list);
    before = earlier->until;
  }
}

void passToEarlierVersions(Store& store, InodeId directory, const std::string& name,
                           uint64_t before, const Inode& from, const PermissionList& list) {
  if (list.empty() || !firstPast(store, directory)) return;
  passToPredecessor(store, directory, name, before, from, list);
  if (from.directory()) return;
  for (auto& copy : editorCopiesOf(name))
    passToPredecessor(store, directory, copy, UINT64_MAX, from, list);
}

bool wasInAnotherDirectory(Store& store, InodeId ino, InodeId directory) {
  auto names = namesInSnapshots(store, ino, kNamesLookedAt);
  auto isElsewhere = [directory](auto& name) { return name.directory != directory; };
  if (names.size() == kNamesLookedAt || std::ranges::any_of(names, isElsewhere)) return true;
  auto name = holderOf(store, ino);
  for (size_t i = 0; i < kNamesLookedAt && name && name->of == directory; ++i)
    name = holderOf(store, ino, name->until - 1);
  return name.has_value();
}

bool linksRemainingViews(Store& store, const PastItem& item) {
  // A snapshot or another name of the inode finds its later versions through this entry.
  auto names = namesInSnapshots(store, item.ino, kNamesFollowedMax);
  for (auto& name : names) {
    if (name.directory == item.of && name.cookie == item.cookie) return true;
  }
  bool isLast = holderOf(store, item.ino)->until == item.until;
  if (isLast) return !names.empty() || holderOf(store, item.ino, item.until - 1);
  return documentName(store, item.ino).until == item.until;
}

SavedPermissions formerPermissions(Store& store, InodeId directory) {
  return loadPermissions(store, SnapshotKey::FORMER_PERMISSIONS, directory.value)
      .value_or(SavedPermissions());
}

}  // namespace

void savePermissionsAtChange(Context& c, const Permissions& before, const Inode& after) {
  if (!after.directory() || !savesPermissions(c.store)) return;
  auto now = Permissions::of(c.store, after);
  if (admitSameUsers(before, now) || (before.arePublic() && now.arePublic())) return;
  auto time = historyTime(c);
  if (time == 0) return;
  auto saved = formerPermissions(c.store, after.ino);
  auto& ended = saved.list.emplace_back(before);
  ended.from = saved.since;
  ended.until = saved.since = time;
  savePermissions(c.store, SnapshotKey::FORMER_PERMISSIONS, after.ino.value, kj::mv(saved));
}

void savePermissionsAtMove(Context& c, const Inode& directory, InodeId newParent) {
  if (newParent == directory.parent || !savesPermissions(c.store)) return;
  auto time = historyTime(c);
  if (time == 0) return;
  auto saved = formerPermissions(c.store, directory.ino);
  auto arrived = trusted(c.store.past(), saved.movedAt);
  for (auto& one : PermissionSources(c.store).pathDuring(directory.ino, arrived, time)) {
    if (one.isAncestor) saved.list.push_back(kj::mv(one));
  }
  saved.movedAt = time;
  std::ranges::stable_sort(saved.list, {}, &Permissions::until);
  savePermissions(c.store, SnapshotKey::FORMER_PERMISSIONS, directory.ino.value, kj::mv(saved));
}

void savePermissionsAtNameEnd(Context& c, InodeId directory, const Dirent& entry) {
  auto inode = heldInode(c.store, entry.ino);
  auto own = Permissions::of(c.store, inode);
  if (own.arePublic() || !savesPermissions(c.store)) return;
  for (auto& former : formerEntries(c.store, directory, entry.name)) {
    if (former.kind == inode.kind && isRemoved(c.store, former.ino))
      addLastPermissions(c.store, former.ino, {own});
  }
  bool mayLeaveNoEntry = graceNanos(c.store) == 0 || ruleOf(c.store, directory).days == 0;
  if (mayLeaveNoEntry)
    passToEarlierVersions(c.store, directory, entry.name, UINT64_MAX, inode, {own});
}

void savePermissionsAtRemoval(Store& store, InodeId ino, InodeId directory) {
  if (savesPermissions(store) && wasInAnotherDirectory(store, ino, directory))
    addLastPermissions(store, ino, PermissionSources(store).pathNow(directory));
}

void savePermissionsAtDrop(Store& store, const PastItem& item) {
  if (item.cookie == kCookieHead || !savesPermissions(store)) return;
  auto inode = heldInode(store, item.ino);
  PermissionSources sources(store);
  if (inode.nlink == 0 && linksRemainingViews(store, item)) {
    Requirements later;
    sources.addLaterVersions(later, item);
    addLastPermissions(store, item.ino, flattened(kj::mv(later)));
    savePermissionsAtRemoval(store, item.ino, holderOf(store, item.ino)->of);
  }
  Requirements lost;
  sources.addInode(lost, item.ino, item.of);
  if (inode.nlink == 0 && item.ending == schema::Ending::MOVED) {
    auto renamed = documentName(store, item.ino);
    if (renamed.until != item.until && lastEndedBefore(store, item.of, item.name, item.until))
      sources.addLaterVersions(lost, renamed);
  }
  passToEarlierVersions(store, item.of, item.name, item.until, inode, flattened(kj::mv(lost)));
}

void savePermissionsAtFree(Store& store, const Inode& inode) {
  if (!savesPermissions(store)) return;
  auto number = inode.ino.value;
  if (inode.directory())
    store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::FORMER_PERMISSIONS, number));
  if (!hasInodeOrPreimage(store, inode.ino))
    return store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::LAST_PERMISSIONS, number));
  auto saved =
      loadPermissions(store, SnapshotKey::LAST_PERMISSIONS, number).value_or(SavedPermissions());
  saved.list.push_back(Permissions::of(store, inode));
  savePermissions(store, SnapshotKey::LAST_PERMISSIONS, number, kj::mv(saved));
}

void savePermissionsAtSnapshot(Store& store, uint64_t id, InodeId directory) {
  if (!savesPermissions(store)) return;
  auto path = PermissionSources(store).pathNow(directory);
  path.erase(path.begin());
  savePermissions(store, SnapshotKey::PATH_PERMISSIONS, id,
                  {.since = store.past().last, .list = kj::mv(path)});
}

}  // namespace dfs::meta
