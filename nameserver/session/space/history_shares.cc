#include "nameserver/session/space/history_shares.h"

#include "common/base/limits.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/history_usage.h"
#include "nameserver/meta/quota.h"
#include "nameserver/meta/walk_budget.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kHistoryMetadataBytesMin = 16U << 20;  // that a quota may have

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

HistoryScan::HistoryScan(meta::Store store, HistoryCost cost, bool inGrace)
    : cost_(cost), left_(store.past().entries) {
  for (uint64_t queue = inGrace ? meta::kGraceQueue : 0;; ++queue) {
    auto at = store.from(meta::Table::EXPIRY, meta::key(queue));
    if (!at->valid()) break;
    queue = meta::keyNumber(at->key(), 0);
    if (!inGrace && queue >= meta::kGraceQueue) break;
    heads_.emplace(meta::keyNumber(at->key(), 1), meta::keyNumber(at->key(), 2), queue);
  }
}

std::vector<HistoryScan::Entry> HistoryScan::next(meta::Store store) {
  std::vector<Entry> entries;
  std::map<InodeId, InodeId> quotas;  // by directory
  meta::WalkBudget budget;
  while (!done() && entries.size() < kPastPerCommandMax && !budget.isSpent()) {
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
    entries.push_back(
        {item->ino, until, {quota->second, inode.uid}, costOf(store, *item, inode, cost_)});
  }
  return entries;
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
