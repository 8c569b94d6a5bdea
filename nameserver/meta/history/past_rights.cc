#include "nameserver/meta/history/past_rights.h"

#include "common/posix/file_time.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr uint32_t kGroupAndOthers = 011;  // times a right
constexpr uint32_t kOwnerReads = 0400;
constexpr int kAncestorsMax = 2048;

// --- what applies today ---

void dropSharedAncestors(PermissionSources& sources, Requirements& requirements,
                         InodeId directory) {
  // The path of the directory in which a file is seen is checked by itself, as it is today.
  std::set<InodeId> shared;
  auto isShared = [&](const Permissions& one) {
    if (!one.isAncestor) return false;
    if (shared.empty()) {
      for (auto& above : sources.pathNow(directory)) shared.insert(above.ino);
    }
    return shared.contains(one.ino);
  };
  for (auto& paths : requirements) {
    for (auto& path : paths) std::erase_if(path, isShared);
  }
}

Requirements requiredNow(Store& store, PermissionSources& sources, const PastItem& name) {
  // A file that still has a name is no longer a version of what has taken its place.
  Requirements all;
  sources.addInode(all, name.ino, name.of);
  if (name.until != 0 && isRemoved(store, name.ino)) sources.addLaterVersions(all, name);
  dropSharedAncestors(sources, all, name.of);
  return all;
}

Requirements requiredNow(Store& store, PermissionSources& sources, const Inode& inSnapshot,
                         InodeId directory, const std::string& name) {
  Requirements all;
  sources.addInode(all, inSnapshot.ino, directory);
  if (all.empty())  // freed before format 8
    all.push_back({PermissionList{Permissions::unknown(inSnapshot.kind, inSnapshot.uid)}});
  if (isRemoved(store, inSnapshot.ino)) {
    auto entry = holderOf(store, inSnapshot.ino);
    for (size_t i = 0; i < kNamesLookedAt && entry; ++i) {
      bool isThisName = entry->of == directory && entry->name == name;
      if (i == 0 || isThisName) sources.addLaterVersions(all, *entry);
      entry = holderOf(store, inSnapshot.ino, entry->until - 1);
    }
    KJ_IF_MAYBE(successor, store.findName(directory, bytesOf(name))) {
      if (successor->entry.kind == inSnapshot.kind)
        sources.addInode(all, successor->entry.ino, directory);
    }
  }
  dropSharedAncestors(sources, all, directory);
  return all;
}

bool bindsOldOwner(const Permissions& today, InodeId ino, uint32_t owner) {
  // Others cannot lock the owner out by moving the file, or by taking its name.
  if (today.isAncestor || today.isUnknown) return false;
  return today.ino == ino || (today.kind == Kind::FILE && today.formerUid == owner);
}

// --- the same as a mode ---

uint32_t withheld(const Permissions& today, const Permissions& from) {
  // The rights, as bits of a mode, that `today` may deny to somebody of the group or the others of `from`.
  bool samePeople = today.gid == from.gid && today.acl.entries() == from.acl.entries();
  return (today.revealing() * kGroupAndOthers) &
         ~(samePeople ? today.mode : today.ofEverybody() * kGroupAndOthers);
}

bool isHarderToReach(PermissionSources& sources, const PermissionList& path, InodeId than) {
  // Behind a directory that somebody cannot pass who gets to the other one.
  PermissionList old;
  for (auto& door : path) {
    if (!door.isAncestor || door.arePublic()) continue;
    if (old.empty()) old = sources.pathNow(than);
    auto isNoWider = [&](auto& passed) { return (withheld(door, passed) & passed.mode) == 0; };
    if (std::ranges::none_of(old, isNoWider)) return true;
  }
  return false;
}

uint32_t closedToday(Store& store, const PastItem& name, const Inode& contents) {
  if (name.until == 0 && name.ino == contents.ino) return 0;
  PermissionSources sources(store);
  auto old = Permissions::of(store, contents);
  auto isHarder = [&](auto& path) { return isHarderToReach(sources, path, name.of); };
  uint32_t closed = 0;
  bool givenAway = false, closedToStrangers = false;
  for (auto& paths : requiredNow(store, sources, name)) {
    if (std::ranges::all_of(paths, isHarder)) closed = 077;
    for (auto& today : paths.front()) {
      if (today.isAncestor || today.ino == contents.ino) continue;
      closed |= withheld(today, old);
      if (today.uid == contents.uid || contents.uid == 0 || today.kind != Kind::FILE) continue;
      givenAway |= bindsOldOwner(today, name.ino, contents.uid);
      closedToStrangers |= !today.arePublic();
    }
  }
  return givenAway && closedToStrangers ? closed | kOwnerReads : closed;
}

uint64_t lastWritten(const Inode& file) {
  // A write that has the same time as the end of a name came before it.
  auto changed = nanosOf(file.ctime);
  auto time = std::max(file.touched, file.mtimeSet ? 0 : nanosOf(file.mtime));
  return (time == 0 ? changed : std::min(time, changed)) - 1;
}

bool isOrWasBelow(Store& store, InodeId directory, InodeId root, uint64_t at) {
  for (auto& above : PermissionSources(store).pathNow(directory)) {
    if (above.ino == root) return true;  // a directory's past goes with it
  }
  for (int i = 0; i < kAncestorsMax && directory != root; ++i) {
    auto parents = parentsAt(store, directory, at);
    if (parents.empty()) return false;
    directory = parents.front();
  }
  return directory == root;
}

std::optional<uint32_t> closedByLaterWrites(Store& store, const PastItem& name,
                                            const Inode& contents, uint64_t at, InodeId root) {
  // Such contents are judged by where the file was when they were complete, or when they ended.
  auto written = lastWritten(contents);
  if (contents.kind != Kind::FILE || written <= at) return 0;
  auto end = std::min(endOf(placeOf(store, name.ino).value()),
                      endOf(placeOf(store, contents.ino).value()));
  PermissionSources sources(store);
  bool isInside = root == kRootInode;
  for (auto moment : {written, std::max(written, end - 1)}) {
    for (auto parent : parentsAt(store, name.ino, moment)) {
      if (!isOrWasBelow(store, parent, root, moment)) continue;
      if (parent == name.of || !isHarderToReach(sources, sources.pathNow(parent), name.of))
        return 0;
      isInside = true;
    }
  }
  return isInside ? std::optional<uint32_t>(077) : std::nullopt;
}

}  // namespace

std::vector<InodeId> parentsAt(Store& store, InodeId ino, uint64_t at) {
  std::vector<InodeId> parents;
  auto link = store.from(Table::LINK, key(ino.value));
  for (size_t i = 0; i < kNamesLookedAt && link->valid() && keyNumber(link->key(), 0) == ino.value;
       ++i, link->next()) {
    auto parent = keyNumber(link->key(), 1);
    auto entry =
        KJ_ASSERT_NONNULL(store.get(Table::DIRENT, key(parent, keyNumber(link->key(), 2))));
    if (trusted(store.past(), Dirent::decode(entry).since) <= at) parents.emplace_back(parent);
  }
  auto ended = holderOf(store, ino);
  for (size_t i = 0; i < kNamesLookedAt && ended && ended->until > at; ++i) {
    if (ended->since <= at) parents.push_back(ended->of);
    ended = holderOf(store, ino, ended->until - 1);
  }
  return parents;
}

std::optional<uint32_t> modeInThePast(Store& store, const PastItem& name, const Inode& contents,
                                      uint64_t at, InodeId root) {
  if (contents.kind == Kind::SYMLINK) return contents.mode;
  auto byWrites = closedByLaterWrites(store, name, contents, at, root);
  if (!byWrites) return std::nullopt;
  auto closed = *byWrites | closedToday(store, name, contents);
  // An access list whose mask is empty is not looked at: whom it names would count among the others.
  if ((closed & contents.mode) != 0 && !store.accessAcl(contents.ino).empty()) closed |= 077;
  return contents.mode & ~closed & ~(contents.directory() ? 0 : kSetUid | kSetGid);
}

// --- the rule ---

OldDataAccess::OldDataAccess(Store& store, const Rights& user, InodeId entered, InodeId subtree)
    : store_(store),
      user_(user),
      isPrivileged_(user.has(Capability::DAC_READ_SEARCH) || user.has(Capability::DAC_OVERRIDE)),
      sources_(store),
      entered_(entered) {
  if (isPrivileged_) return;
  for (auto& one : sources_.pathNow(entered)) {
    if (!isRemoved(store, one.ino)) reached_.insert(one.ino);
  }
  for (auto& one : sources_.pathNow(subtree)) {
    if (one.ino != subtree) aboveSubtree_.insert(one.ino);
  }
}

PermissionList OldDataAccess::pathThen(OldView view, InodeId directory) {
  if (view.snapshot == 0) {
    auto at = std::min(view.at, UINT64_MAX - 1);
    return sources_.pathDuring(directory, at, at + 1);
  }
  SnapshotTree tree(store_, view.snapshot);
  auto inside = tree.pathUp(directory);
  if (inside.empty()) return {Permissions::unknown(Kind::DIRECTORY, 0)};
  auto saved = loadPermissions(store_, SnapshotKey::PATH_PERMISSIONS, view.snapshot);
  auto time = saved ? saved->since : nanosOf(findSnapshot(store_, view.snapshot)->created);
  PermissionList path;
  if (saved) {
    path = kj::mv(saved->list);
  } else if (inside.back().ino != kRootInode) {  // taken before format 8
    path = sources_.pathDuring(inside.back().parent, time, time + 1);
  }
  for (auto& above : path) {
    if (above.isUnknown) above.uid = inside.back().uid;
  }
  for (auto& one : inside) path.push_back(Permissions::of(one, tree.accessAcl(one.ino)));
  for (auto& one : path) {
    one.isAncestor = one.ino != directory;
    one.from = time;
  }
  return path;
}

bool OldDataAccess::bypasses(const Permissions& ancestor) {
  // It has lain above the entered directory and denied the user ever since. So the user comes in
  // below it: by a mount of a subdirectory or a bind mount.
  if (aboveSubtree_.contains(ancestor.ino)) return true;
  if (ancestor.ino == entered_ || !reached_.contains(ancestor.ino)) return false;
  auto since = sources_.pathDuring(entered_, ancestor.from, UINT64_MAX);
  std::ranges::sort(since, {}, &Permissions::from);
  auto deniedUntil = ancestor.from;
  for (auto& one : since) {
    if (one.ino == ancestor.ino && one.from <= deniedUntil && !one.allow(user_, kMaySearch))
      deniedUntil = std::max(deniedUntil, one.until);
  }
  return deniedUntil == UINT64_MAX;
}

bool OldDataAccess::couldAccess(OldView view, InodeId directory, uint32_t want, bool ownsTarget) {
  return isPrivileged_ || std::ranges::all_of(pathThen(view, directory), [&](auto& one) {
           if (one.isUnknown && ownsTarget) return true;
           auto needed = one.isAncestor ? kMaySearch : want;
           return needed == 0 || one.allow(user_, needed) || bypasses(one);
         });
}

bool OldDataAccess::mayEnter(OldView view, InodeId directory) {
  if (view.snapshot != 0) {
    auto owner = SnapshotTree(store_, view.snapshot).inode(directory).value().uid;
    return couldAccess(view, directory, 0, owner == user_.uid);
  }
  auto shown = Permissions::of(store_, store_.anyInode(directory).orDefault(Inode()));
  return couldAccess(view, directory, shown.allow(user_, kMaySearch) ? kMaySearch : 0,
                     shown.uid == user_.uid);
}

bool OldDataAccess::meetsNow(const Requirements& requirements, InodeId ino, uint32_t oldOwner,
                             bool ownsFile) {
  auto passes = [&](const Permissions& today) {
    if (today.isAncestor && reached_.contains(today.ino)) return true;
    bool isOwner = ownsFile || (oldOwner == user_.uid && !today.isAncestor);
    if (isOwner && !bindsOldOwner(today, ino, user_.uid)) return true;
    return today.allow(user_, today.kind == Kind::DIRECTORY ? kMaySearch : kMayRead);
  };
  return std::ranges::all_of(requirements, [&](auto& paths) {
    return std::ranges::any_of(paths,
                               [&](auto& path) { return std::ranges::all_of(path, passes); });
  });
}

bool OldDataAccess::mayRead(uint64_t snapshot, InodeId directory, const Dirent& entry) {
  if (isPrivileged_) return true;
  SnapshotTree tree(store_, snapshot);
  auto file = tree.inode(entry.ino).value();
  bool isOwner = file.uid == user_.uid;
  if (!Permissions::of(file, tree.accessAcl(file.ino)).allow(user_, kMayRead) ||
      !couldAccess({.snapshot = snapshot}, directory, kMaySearch, isOwner) ||
      !meetsNow(requiredNow(store_, sources_, file, directory, entry.name), file.ino, file.uid,
                isOwner))
    return false;
  for (auto& above : tree.pathUp(directory)) {
    auto name = isRemoved(store_, above.ino) ? tree.nameOf(above) : "";
    if (!meetsNow(requiredNow(store_, sources_, above, above.parent, name), above.ino, above.uid,
                  isOwner))
      return false;
    if (above.ino == entered_) break;
  }
  return true;
}

bool OldDataAccess::couldReachAtEnd(const PastItem& name, const Inode& contents) {
  // History shows the last bytes and the last mode of a version at all times of its life.
  auto end = placeOf(store_, contents.ino).value().until;
  if (end == 0) return true;
  return std::ranges::any_of(parentsAt(store_, name.ino, end - 1), [&](InodeId parent) {
    return couldAccess({.at = trusted(store_.past(), end) - 1}, parent, kMaySearch);
  });
}

bool OldDataAccess::mayRead(const PastItem& name, const Inode& contents, uint64_t at) {
  if (isPrivileged_) return true;
  bool isOwner = contents.uid == user_.uid;
  if (!Permissions::of(store_, contents).allow(user_, kMayRead) ||
      !couldAccess({.at = at}, name.of, kMaySearch, isOwner) ||
      !(isOwner || couldReachAtEnd(name, contents)) ||
      !meetsNow(requiredNow(store_, sources_, name), name.ino, contents.uid, isOwner))
    return false;
  for (auto& above : sources_.pathNow(name.of)) {
    auto place = placeOf(store_, above.ino);
    if (reached_.contains(above.ino) || !place) break;
    if (isOwner && above.ino != name.of) break;  // the others are that directory's location
    if (!meetsNow(requiredNow(store_, sources_, *place), above.ino, above.uid, isOwner))
      return false;
  }
  return true;
}

}  // namespace dfs::meta
