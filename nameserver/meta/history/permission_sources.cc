#include "nameserver/meta/history/permission_sources.h"

#include "nameserver/meta/history/past_lineage.h"

#include <set>

namespace dfs::meta {
namespace {

uint64_t trustedStart(const PastSums& sums, uint64_t time) {
  // An interval that a wrong clock has dated ahead keeps a nanosecond.
  return time > sums.last && sums.corrected != 0 ? sums.corrected - 1 : time;
}

}  // namespace

bool isRemoved(Store& store, InodeId ino) {
  return store.anyInode(ino).orDefault(Inode()).nlink == 0;
}

const PermissionSources::Directory* PermissionSources::find(InodeId directory) {
  if (auto known = directories_.find(directory); known != directories_.end()) return &known->second;
  auto inode = store_.anyInode(directory).orDefault(Inode());
  if (!inode.directory()) return nullptr;
  auto& found = directories_[directory];
  found.current = Permissions::of(store_, inode);
  if (directory != kRootInode) found.parent = inode.parent;
  auto sums = store_.past();
  if (auto saved = loadPermissions(store_, SnapshotKey::FORMER_PERMISSIONS, directory.value)) {
    found.former = {trustedStart(sums, saved->since), trustedStart(sums, saved->movedAt),
                    kj::mv(saved->list)};
  }
  for (auto& one : found.former.list) {
    one.from = trustedStart(sums, one.from);
    one.until = trusted(sums, one.until);
  }
  // Moves before format 8 have left only history entries.
  found.parentUntil[UINT64_MAX] = found.parent;
  auto name = holderOf(store_, directory);
  for (size_t i = 0; i < kNamesLookedAt && name; ++i) {
    auto until = trustedStart(sums, name->until);
    if (until > found.former.movedAt && name->of != found.parentUntil.begin()->second)
      found.parentUntil[until] = name->of;
    name = holderOf(store_, directory, name->until - 1);
  }
  return &found;
}

PermissionList PermissionSources::pathNow(InodeId directory) {
  PermissionList path;
  for (auto at = find(directory); at != nullptr; at = find(at->parent))
    path.emplace_back(at->current).isAncestor = true;
  return path;
}

PermissionList PermissionSources::pathDuring(InodeId directory, uint64_t from, uint64_t until) {
  struct Step {
    InodeId directory;
    uint64_t from, until;
    uint32_t ownerBelow;
  };
  PermissionList path;
  std::set<std::tuple<InodeId, uint64_t, uint64_t>> seen;  // thinned history can form a cycle
  for (std::vector<Step> steps{{directory, from, until, 0}}; !steps.empty();) {
    auto step = steps.back();
    steps.pop_back();
    auto add = [&](const Permissions& one, uint64_t start, uint64_t end) {
      if (start >= step.until || end <= step.from || one.arePublic()) return;
      auto& added = path.emplace_back(one);
      added.from = std::max(start, step.from);
      added.until = std::min(end, step.until);
      added.isAncestor |= step.directory != directory;
    };
    auto at = find(step.directory);
    if (at == nullptr || !seen.emplace(step.directory, step.from, step.until).second) {
      add(Permissions::unknown(Kind::DIRECTORY, step.ownerBelow), 0, UINT64_MAX);
      continue;
    }
    for (auto& one : at->former.list) add(one, one.from, one.until);
    add(at->current, at->former.since, UINT64_MAX);
    auto start = std::max(step.from, at->former.movedAt);
    for (auto [left, parent] : at->parentUntil) {
      auto end = std::min(left, step.until);
      if (parent && start < end) steps.push_back({parent, start, end, at->current.uid});
      start = std::max(start, end);
    }
  }
  return path;
}

Requirement PermissionSources::location(const Inode& inode, InodeId seenIn) {
  if (inode.nlink == 0) {
    auto last = holderOf(store_, inode.ino);
    return last && last->of != seenIn ? Requirement{pathNow(last->of)} : Requirement();
  }
  if (store_.hasAny(Table::LINK, key(inode.ino.value, seenIn.value))) return {};
  Requirement paths;
  for (uint64_t parent = 0; paths.size() < kNamesLookedAt;) {
    auto link = store_.from(Table::LINK, key(inode.ino.value, parent + 1));
    if (!hasPrefix(*link, key(inode.ino.value))) break;
    parent = keyNumber(link->key(), 1);
    paths.push_back(pathNow(InodeId(parent)));
  }
  return paths;
}

void PermissionSources::addInode(Requirements& to, InodeId ino, InodeId seenIn) {
  KJ_IF_MAYBE(inode, store_.anyInode(ino)) {
    to.push_back({PermissionList{Permissions::of(store_, *inode)}});
    if (auto paths = location(*inode, seenIn); !paths.empty()) to.push_back(kj::mv(paths));
    if (inode->nlink != 0) return;
  }
  if (auto saved = loadPermissions(store_, SnapshotKey::LAST_PERMISSIONS, ino.value))
    to.push_back({kj::mv(saved->list)});
}

void PermissionSources::addLaterVersions(Requirements& to, const PastItem& name) {
  auto kind = heldInode(store_, name.ino).kind;
  for (auto& version : laterVersions(store_, name)) {
    if (heldInode(store_, version.ino).kind == kind) addInode(to, version.ino, version.of);
  }
}

}  // namespace dfs::meta
