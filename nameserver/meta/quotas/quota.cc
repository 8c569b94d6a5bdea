#include "nameserver/meta/quotas/quota.h"

#include "common/base/limits.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/snapshots/offsite_table.h"

namespace dfs::meta {
namespace {

uint64_t metadataLimitOf(Usage limit) {
  constexpr uint64_t kLeastBytes = 1U << 20, kBaseBytes = 64U << 20, kShare = 16;
  constexpr uint64_t kBytesPerInode = 1024, kInodesMax = uint64_t{1} << 48;
  auto byBytes = limit.bytes == 0
                     ? kBaseBytes
                     : std::clamp(limit.bytes, kLeastBytes, kBaseBytes + limit.bytes / kShare);
  return byBytes + std::min(limit.inodes, kInodesMax) * kBytesPerInode;
}

void limitMetadata(Quota& quota, uint64_t usedBytes) {
  // Through the ceiling the limit also bounds reservations, so predicted creates and writes (Q4).
  auto limit = metadataLimitOf(quota.limit);
  auto exceeded = quota.used.less({1, 1});
  quota.metadataBytes = usedBytes;
  quota.metadataLimitBytes = limit;
  quota.metadataCeiling.inodes = usedBytes > limit
                                     ? exceeded.inodes
                                     : quota.used.inodes + (limit - usedBytes) / kNameCostBytes;
  if (usedBytes > 2 * limit) quota.metadataCeiling.bytes = exceeded.bytes;
}

Errno fitsAll(const Context& c, const std::vector<Quota>& quotas, Usage growth,
              uint64_t metadataBytes = 0) {
  if (c.acknowledged) return Errno::OK;
  for (auto& quota : quotas) {
    if (!quota.room().covers(growth) || !quota.fitsMetadata(metadataBytes)) return Errno::QUOTA;
  }
  return Errno::OK;
}

InodeId chargedDirectory(Store& store, const Inode& inode) {
  if (inode.directory()) return inode.ino;
  if (inode.nlink != 0) return countedIn(store, inode.ino);
  return InodeId(store.number(Table::USAGE, key(UsageKey::ORPHAN, inode.ino.value)));
}

Quota quotaWith(Store& store, InodeId directory, Usage limit) {
  auto totals = totalsOf(store, directory);
  Quota quota{directory, limit, totals.usage};
  if (store.supports(Feature::METADATA_QUOTAS)) limitMetadata(quota, totals.metadataBytes());
  return quota;
}

Errno mayTakeDefault(Context& c, const Inode& moved, InodeId to) {
  if (!moved.directory() || !hasDefaultQuota(c.store, to) ||
      !ownLimit(c.store, moved.ino).isZero() || mirrorOver(c.store, to))
    return Errno::OK;
  if (totalsOf(c.store, moved.ino).hardLinks != 0 && !quotaOn(c.store, moved.ino))
    return Errno::X_DEV;
  auto quota = quotaWith(c.store, moved.ino, defaultLimit(c.store, to));
  return quota.ceiling().covers(quota.used) ? Errno::OK : Errno::QUOTA;
}

}  // namespace

bool hasQuotas(Store& store) {
  return store.hasAny(Table::USAGE, key(UsageKey::QUOTA)) ||
         store.hasAny(Table::USAGE, key(UsageKey::DEFAULT_QUOTA));
}

std::optional<Quota> quotaOn(Store& store, InodeId directory) {
  if (auto own = ownLimit(store, directory); !own.isZero()) return quotaWith(store, directory, own);
  auto inherited = inheritedLimit(store, directory);
  if (inherited.isZero()) return std::nullopt;
  auto quota = quotaWith(store, directory, inherited);
  quota.isDefault = true;
  return quota;
}

std::vector<Quota> quotasOver(Store& store, InodeId ino) {
  std::vector<Quota> quotas;
  if (!hasQuotas(store)) return quotas;
  InodeId directory;
  KJ_IF_MAYBE(inode, store.inode(ino)) directory = chargedDirectory(store, *inode);
  bool mayBeInMirror = hasMirrors(store);
  for (auto at : Ancestors(store, directory)) {
    if (mayBeInMirror && !quotas.empty() && mirrorOn(store, at)) quotas.clear();  // E3
    if (auto quota = quotaOn(store, at)) quotas.push_back(*quota);
  }
  return quotas;
}

InodeId nearestQuota(Store& store, InodeId ino) {
  auto quotas = quotasOver(store, ino);
  return quotas.empty() ? InodeId() : quotas[0].directory;
}

std::vector<Quota> quotasEntered(Store& store, InodeId from, InodeId to) {
  auto left = quotasOver(store, from), entered = quotasOver(store, to);
  while (!left.empty() && !entered.empty() && left.back().directory == entered.back().directory) {
    left.pop_back();
    entered.pop_back();
  }
  return entered;
}

bool touchesQuota(Store& store, InodeId directory) {
  return !quotasOver(store, directory).empty() || hasLimitWithin(store, directory);
}

bool changesOwnQuota(Store& store, const Inode& moved, InodeId from, InodeId to) {
  return moved.directory() && defaultLimit(store, from) != defaultLimit(store, to) &&
         ownLimit(store, moved.ino).isZero();
}

Totals totalsWith(Store& store, const Inode& inode) {
  bool isLinked = !inode.directory() && inode.nlink > 1;
  return totalsOf(store, inode.ino) +
         Totals{{inode.allocated, 1}, isLinked ? 1U : 0U, extraBytesOf(store, inode.ino)};
}

Errno mayGrow(Context& c, InodeId ino, Usage growth) {
  return c.acknowledged ? Errno::OK : fitsAll(c, quotasOver(c.store, ino), growth);
}

uint64_t xattrGrowth(Store& store, InodeId ino, std::string_view name, size_t valueBytes) {
  KJ_IF_MAYBE(old, store.xattr(ino, name)) return valueBytes - std::min(valueBytes, old->size());
  return kXattrCostBytes + name.size() + valueBytes;
}

Errno maySetXattr(Context& c, const Inode& inode, std::string_view name, size_t valueBytes) {
  auto quotas = quotasOver(c.store, inode.directory() ? inode.parent : inode.ino);
  if (quotas.empty()) return Errno::OK;
  return fitsAll(c, quotas, {}, xattrGrowth(c.store, inode.ino, name, valueBytes));
}

Errno mayLink(Context& c, const Inode& inode, InodeId to) {
  auto quotas = quotasOver(c.store, to);
  if (inode.nlink == 0) {
    auto added = totalsWith(c.store, inode);
    return fitsAll(c, quotas, added.usage, added.metadataBytes());
  }
  if (nearestQuota(c.store, inode.ino) != nearestQuota(c.store, to)) return Errno::X_DEV;
  return fitsAll(c, quotas, {}, kNameCostBytes);
}

Errno mayMove(Context& c, const Inode& inode, InodeId from, InodeId to, const Inode* displaced) {
  if (c.acknowledged || from == to) return Errno::OK;
  if (auto refusal = mayTakeDefault(c, inode, to); refusal != Errno::OK) return refusal;
  if (nearestQuota(c.store, from) == nearestQuota(c.store, to)) return Errno::OK;
  auto moved = totalsWith(c.store, inode);
  // No hard link leads out of a directory with a quota of its own.
  if (moved.hardLinks != 0 && !quotaOn(c.store, inode.ino)) return Errno::X_DEV;
  bool frees = displaced != nullptr && (displaced->directory() || displaced->nlink == 1);
  auto freed = frees ? totalsWith(c.store, *displaced) : Totals();
  return fitsAll(c, quotasEntered(c.store, from, to), moved.usage.less(freed.usage),
                 moved.metadataBytes() - std::min(moved.metadataBytes(), freed.metadataBytes()));
}

void noteOrphanQuota(Store& store, const Inode& orphan, InodeId directory) {
  if (orphan.directory()) eraseLimits(store, orphan.ino);
  if (orphan.kind != Kind::FILE) return;
  if (auto quota = nearestQuota(store, directory))
    store.put(Table::USAGE, key(UsageKey::ORPHAN, orphan.ino.value), encodeNumber(quota.value));
}

Errno applySetQuota(Context& c, schema::SetQuota::Reader r) {
  auto directory = searchDirectory(c, InodeId(r.getDirectory()));
  if (!directory.ok()) return directory.err();
  auto limit = fromWire(r.getLimit());
  if (!Usage{kQuotaLimitMax, kQuotaLimitMax}.covers(limit)) return Errno::INVAL;
  if (r.getEach() && c.store.supports(Feature::DEFAULT_QUOTAS))
    return setDefaultLimit(c.store, directory->ino, limit);
  return setOwnLimit(c.store, directory->ino, limit);
}

}  // namespace dfs::meta
