#include "nameserver/meta/quotas/quota_records.h"

#include "common/base/limits.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/record_bytes.h"

#include <set>

namespace dfs::meta {
namespace {

constexpr size_t kEntriesUnmarkedMax = 1024;  // when a default is removed

Usage decodeLimit(Bytes value) {
  Reader r(value);
  return r.endWith(Usage{r.u64(), r.u64()});
}

Usage readLimit(Store& store, UsageKey section, InodeId directory) {
  KJ_IF_MAYBE(value, store.get(Table::USAGE, key(section, directory.value)))
    return decodeLimit(*value);
  return {};
}

void putLimit(Store& store, UsageKey section, InodeId directory, Usage limit) {
  store.put(Table::USAGE, key(section, directory.value),
            Writer().u64(limit.bytes).u64(limit.inodes).done());
}

void eraseLimit(Store& store, UsageKey section, InodeId directory) {
  store.eraseIfThere(Table::USAGE, key(section, directory.value));
}

bool hasRoomForLimit(Store& store, UsageKey section) {
  return store.count(Table::USAGE, key(section), kQuotasMax) < kQuotasMax;
}

void markDefaulted(Store& store, InodeId directory) {
  store.put(Table::USAGE, key(UsageKey::DEFAULTED, directory.value), encodeMark());
}

std::vector<InodeId> subdirectoriesOf(Store& store, InodeId parent, size_t entriesMax) {
  std::vector<InodeId> found;
  auto prefix = key(parent.value);
  auto at = store.from(Table::DIRENT, prefix);
  for (size_t seen = 0; seen < entriesMax && hasPrefix(*at, prefix); at->next(), ++seen) {
    auto entry = Dirent::decode(at->value());
    if (entry.kind == Kind::DIRECTORY) found.push_back(entry.ino);
  }
  return found;
}

}  // namespace

Usage ownLimit(Store& store, InodeId directory) {
  return readLimit(store, UsageKey::QUOTA, directory);
}

Usage defaultLimit(Store& store, InodeId parent) {
  return readLimit(store, UsageKey::DEFAULT_QUOTA, parent);
}

Usage inheritedLimit(Store& store, InodeId directory) {
  if (!store.has(Table::USAGE, key(UsageKey::DEFAULTED, directory.value))) return {};
  return defaultLimit(store, store.inode(directory).orDefault(Inode()).parent);
}

std::vector<InodeId> directoriesWithLimits(Store& store, InodeId after, size_t max) {
  std::set<InodeId> all;
  for (auto section : {UsageKey::QUOTA, UsageKey::DEFAULT_QUOTA, UsageKey::DEFAULTED}) {
    auto at = store.from(Table::USAGE, key(section, after.value, 0));
    for (size_t seen = 0; seen < max && hasPrefix(*at, key(section)); at->next(), ++seen)
      all.emplace(keyNumber(at->key(), 1));
  }
  return {all.begin(), std::next(all.begin(), std::min(all.size(), max))};
}

bool hasLimitWithin(Store& store, InodeId top) {
  Inherited<bool> below;
  below.set(top, true);
  auto asParent = [](InodeId, bool above) { return above; };
  for (auto section : {UsageKey::QUOTA, UsageKey::DEFAULT_QUOTA}) {
    auto prefix = key(section);
    for (auto at = store.from(Table::USAGE, prefix); hasPrefix(*at, prefix); at->next()) {
      if (below.of(store, InodeId(keyNumber(at->key(), 1)), asParent)) return true;
    }
  }
  return false;
}

Errno setOwnLimit(Store& store, InodeId directory, Usage limit) {
  if (limit.isZero()) {
    eraseLimit(store, UsageKey::QUOTA, directory);
    return Errno::OK;
  }
  if (ownLimit(store, directory).isZero() && !hasRoomForLimit(store, UsageKey::QUOTA))
    return Errno::NO_SPACE;
  putLimit(store, UsageKey::QUOTA, directory, limit);
  return Errno::OK;
}

Errno setDefaultLimit(Store& store, InodeId parent, Usage limit) {
  if (limit.isZero()) {
    for (auto directory : subdirectoriesOf(store, parent, kEntriesUnmarkedMax))
      eraseLimit(store, UsageKey::DEFAULTED, directory);
    eraseLimit(store, UsageKey::DEFAULT_QUOTA, parent);
    return Errno::OK;
  }
  if (!hasDefaultQuota(store, parent)) {
    if (!hasRoomForLimit(store, UsageKey::DEFAULT_QUOTA)) return Errno::NO_SPACE;
    if (store.count(Table::DIRENT, key(parent.value), kQuotasMax + 1) > kQuotasMax)
      return Errno::OVERFLOW;
    for (auto directory : subdirectoriesOf(store, parent, kQuotasMax))
      markDefaulted(store, directory);
  }
  putLimit(store, UsageKey::DEFAULT_QUOTA, parent, limit);
  return Errno::OK;
}

void followParentDefault(Store& store, const Inode& directory) {
  if (hasDefaultQuota(store, directory.parent)) return markDefaulted(store, directory.ino);
  eraseLimit(store, UsageKey::DEFAULTED, directory.ino);
}

void eraseLimits(Store& store, InodeId removed) {
  eraseLimit(store, UsageKey::QUOTA, removed);
  eraseLimit(store, UsageKey::DEFAULT_QUOTA, removed);
  eraseLimit(store, UsageKey::DEFAULTED, removed);
}

}  // namespace dfs::meta
