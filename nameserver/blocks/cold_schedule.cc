#include "nameserver/blocks/cold_schedule.h"

#include "nameserver/blocks/cold_choice.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kMarkedRowsMax = 32;  // a longer file counts as lying on all chains
constexpr uint64_t kRestUsPerChain = 10'000, kRestUsPerBlock = 200;
constexpr uint64_t kLateConversionMs = 20'000;

uint64_t restUsFor(const ColdSchedule::Findings& pass) {
  return pass.blocks == 0 ? 0 : kRestUsPerChain + pass.blocks * kRestUsPerBlock;
}

bool isRecordOfDirectory(meta::Table table, Bytes key, meta::MetaKey kind) {
  return table == meta::Table::META && key.size() == sizeof(meta::Key<2>) &&
         meta::keyNumber(key, 0) == static_cast<uint64_t>(kind);
}

}  // namespace

ColdSchedule::ColdSchedule(Clock& clock, Queries& queries, StoreAccess& cluster)
    : clock_(clock), queries_(queries), cluster_(cluster) {
  auto store = queries_.store();
  for (auto& [id, chain] : cluster_.view().chains) {
    if (!chain.stripes.empty()) chains_[id].last.hasQueued = true;  // by an earlier leader
  }
  if (!chains_.empty() || meta::hasColdRules(store)) activate();
}

void ColdSchedule::activate() {
  if (!std::exchange(isActive_, true)) markAll();
}

// --- changes ---

void ColdSchedule::beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
  using meta::keyNumber, meta::Table;
  bool isRule = isRecordOfDirectory(table, key, meta::MetaKey::COLD_RULE);
  if (isRule) activate();
  if (!isActive_) return;
  auto store = queries_.store();
  if (isRule || isRecordOfDirectory(table, key, meta::MetaKey::POLICY)) {
    lastAsked_ = {};
    if (!meta::mayHoldBlocks(store, InodeId(keyNumber(key, 1)))) return;
    haveRulesChanged_ = true;
    markAll();
  } else if (table == Table::LINK) {
    lastAsked_ = {};
    nameChanges(store, InodeId(keyNumber(key, 0)), InodeId(keyNumber(key, 1)));
  } else if (table == Table::ROW) {
    rowChanges(store, InodeId(keyNumber(key, 0)), keyNumber(key, 1), next);
  } else if (table == Table::INODE) {
    KJ_IF_MAYBE(value, next) inodeChanges(store, InodeId(keyNumber(key, 0)), *value);
  } else if (table == Table::CHAIN) {
    markChain(ChainId(keyNumber(key, 0)));
  }
}

void ColdSchedule::inodeChanges(meta::Store& store, InodeId ino, Bytes next) {
  // An overwrite in place changes no row.
  auto after = meta::Inode::decode(ino, next);
  if (after.kind != meta::Kind::FILE || after.allocated == 0) return;
  auto before = store.inode(ino).orDefault({});
  bool isOnlyRead = before.atime != after.atime && before.ctime == after.ctime;
  if (!isOnlyRead && mayHaveRule(store, ino)) markFile(store, ino);
}

void ColdSchedule::rowChanges(meta::Store& store, InodeId ino, uint64_t index,
                              const kj::Maybe<Bytes>& next) {
  auto mark = [&](const meta::RowRecord& row) {
    if (row.shared || mayHaveRule(store, ino)) markChain(row.block.chain());
  };
  KJ_IF_MAYBE(old, store.row(ino, index)) mark(*old);
  KJ_IF_MAYBE(value, next) mark(meta::RowRecord::decode(*value));
}

void ColdSchedule::nameChanges(meta::Store& store, InodeId ino, InodeId parent) {
  auto inode = store.anyInode(ino).orDefault({});
  if (inode.directory()) {
    // Without a rule on either side, blocks that are returning may count for another policy now.
    if (meta::mayHoldBlocks(store, ino)) markAll();
  } else if (inode.allocated != 0) {
    bool mayBeCold = inode.size > meta::coldThreshold(inode);
    if (mayBeCold || meta::coldRuleIn(store, parent)) markFile(store, ino);
  }
}

bool ColdSchedule::mayHaveRule(meta::Store& store, InodeId file) {
  if (lastAsked_.first != file) {
    auto parent = store.firstParent(file);
    lastAsked_ = {file, parent && (meta::nextDirectoryOf(store, file, parent) ||
                                   meta::coldRuleIn(store, parent))};
  }
  return lastAsked_.second;
}

void ColdSchedule::markFile(meta::Store& store, InodeId file) {
  if (allChangedMs_ != kNever) return;
  auto prefix = meta::key(file.value);
  size_t count = 0;
  for (auto at = store.from(meta::Table::ROW, prefix); meta::hasPrefix(*at, prefix); at->next()) {
    if (++count > kMarkedRowsMax) return markAll();
    markChain(meta::RowRecord::decode(at->value()).block.chain());
  }
}

void ColdSchedule::markChain(ChainId id) {
  auto& changedMs = chains_[id].changedMs;
  if (changedMs == kNever) changedMs = clock_.bootMs();
}

void ColdSchedule::refresh() {
  if (allChangedMs_ != kNever) {
    auto next = chains_.begin();
    for (auto& [id, info] : cluster_.view().chains) next = std::next(chains_.try_emplace(next, id));
  }
  auto nowMs = clock_.bootMs();
  auto nowSec = clock_.wallTime().sec;
  for (auto& [id, chain] : chains_) {
    chain.changedMs = std::min(chain.changedMs, allChangedMs_);
    chain.isUrgent |= haveRulesChanged_;
    if (nowSec < chain.last.nextDueSec) continue;
    auto lateMs =
        static_cast<uint64_t>(nowSec - std::exchange(chain.last.nextDueSec, INT64_MAX) + 1) * 1000;
    chain.changedMs = std::min(chain.changedMs, nowMs - std::min(nowMs, lateMs));
  }
  allChangedMs_ = kNever;
  haveRulesChanged_ = false;
}

// --- passes ---

void ColdSchedule::request(ScanRequests& requests) {
  if (!isActive_ || cluster_.isReclaimPaused()) return;
  refresh();
  auto nowMs = clock_.bootMs();
  for (auto& [id, chain] : chains_) {
    bool isWanted = std::min({chain.changedMs, chain.countingMs, chain.recheckMs}) <= nowMs ||
                    chain.last.hasDue;
    if (isWanted && (chain.isUrgent || nowMs >= chain.finishedMs + restUs_ / 1000))
      requests.watched.insert(requests.watched.end(), id);
  }
}

void ColdSchedule::begin(ChainId id) {
  // Restored metadata learns of stripes from the stores (Z8).
  if (auto* info = cluster_.view().chain(id); info != nullptr && !info->stripes.empty()) activate();
  if (!isActive_) return;
  auto& chain = chains_[id];
  chain.countingMs = std::min(chain.countingMs, std::exchange(chain.changedMs, kNever));
  chain.isUrgent = false;
  if (chain.recheckMs <= clock_.bootMs()) chain.recheckMs = kNever;
}

void ColdSchedule::finish(ChainId id, Findings findings) {
  auto& chain = chains_[id];
  chain.finishedMs = clock_.bootMs();
  if (chain.last.hasQueued && !findings.hasQueued) {
    // A conversion that was withdrawn may have begun already, so this pass is not the last word.
    chain.recheckMs = chain.finishedMs + kLateConversionMs;
  } else {
    chain.countingMs = kNever;
  }
  restUs_ = restUs_ - restUsFor(chain.last) + restUsFor(findings);
  chain.last = findings;
}

uint64_t ColdSchedule::countedAgoMs() {
  refresh();
  auto oldestMs = kNever;
  for (auto& [id, chain] : chains_)
    oldestMs = std::min({oldestMs, chain.changedMs, chain.countingMs});
  return oldestMs == kNever ? 0 : clock_.bootMs() - oldestMs + 1;
}

}  // namespace dfs
