#include "nameserver/meta/quota_records.h"

#include "common/base/limits.h"
#include "nameserver/meta/record_bytes.h"

#include <set>

namespace dfs::meta {
namespace {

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
  // Users add records of zeros with mkdir, which must not use up the administrator's.
  size_t count = 0;
  for (auto at = store.from(Table::USAGE, key(section)); hasPrefix(*at, key(section)); at->next())
    count += !decodeLimit(at->value()).isZero();
  return count < kQuotasMax;
}

std::vector<InodeId> subdirectoriesOf(Store& store, InodeId parent) {
  std::vector<InodeId> found;
  auto prefix = key(parent.value);
  for (auto at = store.from(Table::DIRENT, prefix); hasPrefix(*at, prefix); at->next()) {
    auto entry = Dirent::decode(at->value());
    if (entry.kind == Kind::DIRECTORY) found.push_back(entry.ino);
  }
  return found;
}

}  // namespace

bool hasQuotaRecord(Store& store, InodeId directory) {
  return store.has(Table::USAGE, key(UsageKey::QUOTA, directory.value));
}

Usage ownLimit(Store& store, InodeId directory) {
  return readLimit(store, UsageKey::QUOTA, directory);
}

Usage defaultLimit(Store& store, InodeId parent) {
  return readLimit(store, UsageKey::DEFAULT_QUOTA, parent);
}

std::vector<InodeId> directoriesWithLimits(Store& store, InodeId after, size_t max) {
  std::set<InodeId> all;
  for (auto section : {UsageKey::QUOTA, UsageKey::DEFAULT_QUOTA}) {
    auto at = store.from(Table::USAGE, key(section, after.value, 0));
    for (size_t seen = 0; seen < max && hasPrefix(*at, key(section)); at->next(), ++seen)
      all.emplace(keyNumber(at->key(), 1));
  }
  return {all.begin(), std::next(all.begin(), std::min(all.size(), max))};
}

std::vector<InodeId> defaultedIn(Store& store, InodeId parent) {
  // Not from its entries: it may have got any number of files since.
  std::vector<InodeId> found;
  auto prefix = key(UsageKey::QUOTA);
  for (auto at = store.from(Table::USAGE, prefix); hasPrefix(*at, prefix); at->next()) {
    InodeId directory(keyNumber(at->key(), 1));
    if (decodeLimit(at->value()).isZero() &&
        store.inode(directory).orDefault(Inode()).parent == parent)
      found.push_back(directory);
  }
  return found;
}

Errno setOwnLimit(Store& store, const Inode& directory, Usage limit) {
  if (limit.isZero()) {
    eraseLimit(store, UsageKey::QUOTA, directory.ino);
    followParentDefault(store, directory);
    return Errno::OK;
  }
  if (ownLimit(store, directory.ino).isZero() && !hasRoomForLimit(store, UsageKey::QUOTA))
    return Errno::NO_SPACE;
  putLimit(store, UsageKey::QUOTA, directory.ino, limit);
  return Errno::OK;
}

Errno setDefaultLimit(Store& store, InodeId parent, Usage limit) {
  if (limit.isZero()) {
    for (auto directory : defaultedIn(store, parent)) eraseLimit(store, UsageKey::QUOTA, directory);
    eraseLimit(store, UsageKey::DEFAULT_QUOTA, parent);
    return Errno::OK;
  }
  if (!hasDefaultQuota(store, parent)) {
    if (!hasRoomForLimit(store, UsageKey::DEFAULT_QUOTA)) return Errno::NO_SPACE;
    if (store.count(Table::DIRENT, key(parent.value), kQuotasMax + 1) > kQuotasMax)
      return Errno::OVERFLOW;
    for (auto directory : subdirectoriesOf(store, parent)) {
      if (!hasQuotaRecord(store, directory)) putLimit(store, UsageKey::QUOTA, directory, {});
    }
  }
  putLimit(store, UsageKey::DEFAULT_QUOTA, parent, limit);
  return Errno::OK;
}

void followParentDefault(Store& store, const Inode& directory) {
  if (directory.ino == kRootInode || !ownLimit(store, directory.ino).isZero()) return;
  if (!hasDefaultQuota(store, directory.parent))
    return eraseLimit(store, UsageKey::QUOTA, directory.ino);
  putLimit(store, UsageKey::QUOTA, directory.ino, {});
}

void eraseLimits(Store& store, InodeId removed) {
  eraseLimit(store, UsageKey::QUOTA, removed);
  eraseLimit(store, UsageKey::DEFAULT_QUOTA, removed);
}

}  // namespace dfs::meta
