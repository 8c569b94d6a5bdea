#include "nameserver/session/space/history_shares.h"

#include "common/base/limits.h"
#include "nameserver/blocks/chain_class.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/history/history_usage.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/walk_budget.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kHistoryMetadataBytesMin = 16U << 20;  // that a quota may have
constexpr size_t kHistoryRowsPerStep = 4096;

InodeId quotaOver(meta::Store& store, InodeId directory) {
  // Unlike meta::quotasOver(), also of removed directories.
  if (!meta::hasQuotas(store)) return {};
  for (auto at : meta::Ancestors(store, directory)) {
    if (meta::quotaOn(store, at)) return at;
  }
  return {};
}

uint64_t costOf(meta::Store& store, const meta::PastItem& item, const meta::Inode& inode,
                HistoryCost cost) {
  bool freesInode = meta::freesInode(store, item, inode);
  if (cost == HistoryCost::DATA) return freesInode ? inode.allocated : 0;
  auto bytes = meta::kNameCostBytes + item.name.size();
  if (!freesInode) return bytes;
  return bytes + meta::extraBytesOf(store, item.ino) +
         inode.allocated / kBlockBytes * meta::kRowCostBytes;
}

HistoryShares levelShares(const HistoryShares& shares, uint64_t bytes) {
  std::vector<uint64_t> sizes;
  for (auto& [consumer, size] : shares) sizes.push_back(size);
  std::sort(sizes.rbegin(), sizes.rend());
  uint64_t level = 0, sum = 0, count = 0;
  for (auto size : sizes) {
    if (size <= level) break;
    sum += size;
    level = (sum - std::min(sum, bytes)) / ++count;
  }
  HistoryShares cuts;
  for (auto& [consumer, size] : shares) {
    if (size > level) cuts[consumer] = size - level;
  }
  return cuts;
}

std::map<HistoryConsumer, HistoryShares> groupByQuota(const HistoryShares& shares,
                                                      uint64_t sparedBytes) {
  std::map<HistoryConsumer, HistoryShares> groups;
  for (auto& [consumer, size] : shares) {
    if (size > sparedBytes)
      groups[{consumer.quota, consumer.quota ? 0 : consumer.uid}][consumer] = size;
  }
  return groups;
}

}  // namespace

HistoryScan::HistoryScan(meta::Store store, HistoryCost cost, bool inGrace,
                         StorageClass storageClass, uint64_t after)
    : cost_(cost), class_(storageClass), left_(store.past().entries) {
  for (uint64_t queue = inGrace ? meta::kGraceQueue : 0;; ++queue) {
    auto at = store.from(meta::Table::EXPIRY, meta::key(queue));
    if (!at->valid()) break;
    queue = meta::keyNumber(at->key(), 0);
    if (!inGrace && queue >= meta::kGraceQueue) break;
    if (after != 0) at = store.from(meta::Table::EXPIRY, meta::key(queue, after + 1, 0));
    if (!meta::hasPrefix(*at, meta::key(queue))) continue;
    heads_.emplace(meta::keyNumber(at->key(), 1), meta::keyNumber(at->key(), 2), queue);
  }
}

std::vector<HistoryScan::Entry> HistoryScan::next(meta::Store store, const View& view) {
  std::vector<Entry> entries;
  std::map<InodeId, InodeId> quotas;  // by directory
  meta::WalkBudget budget;
  size_t rowsLeft = kHistoryRowsPerStep, skipped = 0;
  while (!done() && entries.size() + skipped < kPastPerCommandMax && !budget.isSpent() &&
         rowsLeft != 0) {
    if (unfinished_) {
      auto before = entries.size();
      readRows(store, view, rowsLeft, entries);
      skipped += entries.size() == before;
      continue;
    }
    auto [until, ino, queue] = heads_.extract(heads_.begin()).value();
    auto at = store.from(meta::Table::EXPIRY, meta::key(queue, until, ino + 1));
    if (meta::hasPrefix(*at, meta::key(queue)))
      heads_.emplace(meta::keyNumber(at->key(), 1), meta::keyNumber(at->key(), 2), queue);
    if (--left_ == 0) heads_.clear();
    auto item = meta::holderOf(store, InodeId(ino), until);
    if (!item || item->until != until) continue;
    auto [quota, isNew] = quotas.try_emplace(meta::directoryOfEntry(store, *item));
    if (isNew) quota->second = quotaOver(store, quota->first);
    budget.spend(store, quota->first);
    auto inode = meta::heldInode(store, item->ino);
    Entry entry{item->ino, until, {quota->second, inode.uid}, 0};
    if (class_ == StorageClass::ANY) {
      entry.bytes = costOf(store, *item, inode, cost_);
      entries.push_back(entry);
    } else if (inode.nlink != 0 || meta::firstPast(store, item->ino)) {
      ++skipped;  // its versions, which may be on the other class, are found through it
    } else if (inode.allocated == 0 && item->cookie == meta::kCookieHead &&
               store.anyInode(item->of).orDefault(meta::Inode()).nlink == 0) {
      entries.push_back(entry);  // an empty version, which would keep its deleted file
    } else {
      unfinished_ = Unfinished{entry, meta::freesInode(store, *item, inode)};
    }
  }
  return entries;
}

void HistoryScan::readRows(meta::Store& store, const View& view, size_t& rowsLeft,
                           std::vector<Entry>& into) {
  auto& [entry, freesInode, nextRow] = *unfinished_;
  auto at = store.from(meta::Table::ROW, meta::key(entry.ino.value, nextRow));
  for (; meta::hasPrefix(*at, meta::key(entry.ino.value)); at->next(), --rowsLeft) {
    nextRow = meta::keyNumber(at->key(), 1);
    if (rowsLeft == 0) return;
    auto row = meta::RowRecord::decode(at->value());
    if (takesSpaceOn(view, row.block.chain(), class_)) entry.bytes += row.holes.allocated(row.end);
  }
  // A file's earlier names free nothing, but must go too.
  if (entry.bytes != 0)
    into.push_back({entry.ino, entry.until, entry.consumer, freesInode ? entry.bytes : 0});
  unfinished_.reset();
}

uint64_t totalOf(const HistoryShares& shares) {
  uint64_t sum = 0;
  for (auto& [consumer, size] : shares) sum += size;
  return sum;
}

HistoryShares takeFromLargest(const HistoryShares& shares, uint64_t bytes, uint64_t sparedBytes) {
  auto groups = groupByQuota(shares, sparedBytes);
  HistoryShares totals, cuts;
  for (auto& [group, members] : groups) totals[group] = totalOf(members);
  for (auto& [group, cut] : levelShares(totals, bytes))
    cuts.merge(levelShares(groups.at(group), cut));
  return cuts;
}

HistoryShares excessOverQuotas(meta::Store store, const HistoryShares& metadata) {
  HistoryShares cuts;
  for (auto& [group, members] : groupByQuota(metadata, 0)) {
    auto quota = meta::quotaOn(store, group.quota);
    if (!quota || quota->metadataLimitBytes == 0) continue;
    auto allowed = std::max(2 * quota->metadataLimitBytes, kHistoryMetadataBytesMin);
    if (auto total = totalOf(members); total > allowed)
      cuts.merge(levelShares(members, total - allowed));
  }
  return cuts;
}

}  // namespace dfs
