#include "nameserver/blocks/policy_audit.h"

#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/preimages.h"
#include "nameserver/meta/subtree.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kAuditReadsPerSlice = 2048;

InodeId stateDirectory(meta::Store& store) {
  KJ_IF_MAYBE(found, store.findName(kRootInode, meta::bytesOf(meta::kGatewayStateName)))
    return found->entry.ino;
  return {};
}

bool isInStateDirectory(meta::Store& store, InodeId directory, meta::Inherited<bool>& cache) {
  auto state = stateDirectory(store);
  return state && cache.of(store, directory,
                           [state](InodeId at, bool above) { return above || at == state; });
}

}  // namespace

struct PolicyAudit::Owners {
  std::map<InodeId, StoragePolicy> policies;  // by their directory
  StoragePolicy strongest;
  uint32_t coldAboveBytes = kNeverCold;
  bool isUncounted = false;  // it has no name yet, or one under /.dfs
};

struct PolicyAudit::Walks {
  // Of one page. Whatever outdates them also has the chain scanned again.
  meta::PolicyCache policies;
  meta::Inherited<bool> inState;
  std::map<InodeId, Owners> files;
};

PolicyAudit::PolicyAudit(Clock& clock, Queries& queries, ViewSource& cluster)
    : clock_(clock),
      queries_(queries),
      cluster_(cluster),
      slices_(clock.timer(), kAuditReadsPerSlice) {
  auto store = queries_.store();
  isActive_ = meta::hasHadPolicies(store);
  usualReplicas_ = meta::replicasOf(store, {});
  if (isActive_) doubtEverything();
}

// --- what may raise a count ---

void PolicyAudit::beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
  using meta::Table;
  auto isRecord = [&](meta::MetaKey kind) {
    return table == Table::META && key.size() == sizeof(meta::Key<2>) &&
           meta::keyNumber(key, 0) == static_cast<uint64_t>(kind);
  };
  if (isActive_ && isRecord(meta::MetaKey::COLD_RULE)) {
    auto store = queries_.store();
    if (meta::mayHoldBlocks(store, InodeId(meta::keyNumber(key, 1)))) doubtEverything();
  }
  bool isPolicy = isRecord(meta::MetaKey::POLICY);
  bool mayMatter = table == Table::ROW || table == Table::LINK || table == Table::CHAIN;
  if (!isPolicy && !(isActive_ && mayMatter)) return;
  auto store = queries_.store();
  auto first = meta::keyNumber(key, 0);
  if (table == Table::CHAIN) {
    KJ_IF_MAYBE(value, next) chainChanges(store, ChainId(first), *value);
    return;
  }
  auto second = meta::keyNumber(key, 1);
  ++writes_;
  if (table != Table::ROW) lastWritten_ = {};
  if (isPolicy) {
    if (second != 0) policyChanges(store, InodeId(second), next == nullptr);
  } else if (table == Table::ROW) {
    KJ_IF_MAYBE(value, next) rowAdded(store, InodeId(first), second, *value);
  } else if (next == nullptr) {
    nameErased(store, InodeId(first), InodeId(second));
  } else {
    nameAdded(store, InodeId(first), InodeId(second));
  }
}

void PolicyAudit::policyChanges(meta::Store& store, InodeId directory, bool isRemoved) {
  if (!std::exchange(isActive_, true)) usualReplicas_ = meta::replicasOf(store, {});
  if (directory == kRootInode) forget(InodeId());
  if (isRemoved) forget(directory);
  if (meta::mayHoldBlocks(store, directory)) doubtEverything();
}

void PolicyAudit::rowAdded(meta::Store& store, InodeId ino, uint64_t index, Bytes value) {
  auto row = meta::RowRecord::decode(value);
  auto chain = row.block.chain();
  auto file = store.inode(ino).orDefault({});
  if (file.nlink == 0 && !store.isUnnamed(ino)) return;
  if (lastWritten_.first != ino) lastWritten_ = {ino, meta::policyOf(store, ino)};
  bool knowsStrongest = file.nlink <= meta::kNamesFollowedMax;
  if (knowsStrongest && lastWritten_.second.accepts(meta::poolOf(store, chain))) return;
  auto old = store.row(ino, index).orDefault({});
  if (old.block == row.block && old.allocated() >= row.allocated()) return;
  if (!outdatedPass(chain)) chains_[chain].finished.began = now_;  // it was right until now
  chains_[chain].changed = ++now_;
  if (file.nlink > 1) allDirectoriesChanged_ = now_;
  if (file.nlink == 1)
    directoryChanged_[meta::nearestPolicy(store, store.firstParent(ino)).directory] = now_;
}

void PolicyAudit::nameErased(meta::Store& store, InodeId ino, InodeId parent) {
  erasedNames_ = {{{ino, parent}, erasedNames_[0]}};
  auto other = store.firstParent(ino);
  if (other == parent) other = meta::nextDirectoryOf(store, ino, parent);
  if (!other || !meta::mayHoldBlocks(store, ino)) return;
  // If it takes the strongest policy along, all other names have another one.
  if (meta::nearestPolicy(store, other).policy != meta::nearestPolicy(store, parent).policy)
    doubtEverything();
}

void PolicyAudit::nameAdded(meta::Store& store, InodeId ino, InodeId parent) {
  if (!meta::mayHoldBlocks(store, ino)) return;
  // A rename has just erased the old name; an exchange, both.
  auto from = store.firstParent(ino);
  auto erased = std::ranges::find(erasedNames_, ino, &std::pair<InodeId, InodeId>::first);
  if (!from && erased != erasedNames_.end()) from = erased->second;
  if (from == parent) return;
  auto before = meta::nearestPolicy(store, from), after = meta::nearestPolicy(store, parent);
  if (auto unnamed = meta::orphanPolicy(store, ino)) before.policy = unnamed->policy;
  bool inherits = !meta::ownPolicy(store, ino);
  if (inherits && before.policy != after.policy) return doubtEverything();
  auto coldBefore = meta::ownColdRule(store, before.directory);
  if (inherits && coldBefore && before.policy.storageClass != StorageClass::ANY &&
      coldBefore != meta::ownColdRule(store, after.directory))
    return doubtEverything();
  // The same blocks are misplaced as before, but they may count for another directory.
  meta::Inherited<bool> walk;
  if (!from || (inherits && before.directory != after.directory) ||
      isInStateDirectory(store, from, walk))
    misplacedMoved_ = allDirectoriesChanged_ = ++now_;
}

void PolicyAudit::chainChanges(meta::Store& store, ChainId id, Bytes next) {
  KJ_IF_MAYBE(value, store.get(meta::Table::CHAIN, meta::key(id.value))) {
    auto before = meta::decodeChain(id, *value), after = meta::decodeChain(id, next);
    if (before.pool != after.pool || before.replicas != after.replicas)
      allDirectoriesChanged_ = chains_[id].changed = ++now_;
  } else {
    chains_[id].finished.began = now_;  // it is empty
  }
}

void PolicyAudit::followReplicaCount() {
  auto store = queries_.store();
  auto replicas = meta::replicasOf(store, {});
  if (std::exchange(usualReplicas_, replicas) != replicas) doubtEverything();
}

// --- the scan ---

std::optional<PolicyAudit::Tick> PolicyAudit::outdatedPass(ChainId id) {
  auto& [changed, pass] = chains_[id];
  auto needed = std::max({allChainsChanged_, changed, pass.isEmpty() ? 0 : misplacedMoved_});
  return pass.began < needed ? std::optional(pass.began) : std::nullopt;
}

void PolicyAudit::request(ScanRequests& requests) {
  if (!isActive_) return;
  followReplicaCount();
  bool areCurrent = true;
  for (auto& [id, chain] : cluster_.view().chains) {
    if (!outdatedPass(id)) continue;
    areCurrent = false;
    requests.changed.insert(id);
  }
  if (areCurrent) directoryChanged_.clear();
  for (auto id : withMisplaced_) {
    if (chains_[id].finished.writes != writes_) requests.watched.insert(id);
  }
}

void PolicyAudit::begin(ChainId chain) {
  if (!isActive_) return;
  followReplicaCount();
  passes_[chain] = {.tally = {.began = now_, .writes = writes_}};
}

kj::Promise<void> PolicyAudit::visit(const ScanPage& page) {
  if (page.blocks.empty() || !passes_.contains(page.chain)) return kj::READY_NOW;
  auto store = queries_.store();
  auto record = store.get(meta::Table::CHAIN, meta::key(page.chain.value));
  auto chain = meta::decodeChain(page.chain, KJ_ASSERT_NONNULL(record, "an unknown chain"));
  if (meta::policyCount(store) == 0 && StoragePolicy().accepts(chain.pool)) return kj::READY_NOW;
  return count(page, chain.pool, chain.replicas);
}

Task<void> PolicyAudit::count(const ScanPage& page, PoolId pool, uint8_t replicas) {
  auto& pass = passes_.at(page.chain);
  auto order = [](const BlockUse& use) { return std::tuple(use.block, use.ino, use.index); };
  Walks walks;
  for (auto& block : page.blocks) {
    for (auto& use : block.uses) {
      if (order(use) <= order(pass.last)) continue;
      if (!walks.files.contains(use.ino)) {
        auto found = co_await ownersOf(use.ino, walks);
        walks.files[use.ino] = kj::mv(found);
      }
      pass.last = use;
      auto& owners = walks.files[use.ino];
      auto isMet = [&](StoragePolicy policy) {
        return PlacementRule{policy, usualReplicas_, owners.coldAboveBytes}.isMetBy(pool, use.end);
      };
      if (isMet(owners.strongest)) continue;
      auto store = queries_.store();
      auto file = store.inode(use.ino).orDefault({});
      auto row = store.row(use.ino, use.index).orDefault({});
      if (row.block != use.block || meta::deadRow(store, file, use.index, row)) continue;
      pass.tally.hasUncounted |= owners.isUncounted;
      for (auto& [directory, policy] : owners.policies) {
        if (isMet(policy)) continue;
        auto& sum = pass.tally.counts[directory];
        sum.bytes += row.allocated();
        if (replicas < (policy.replicas != 0 ? policy.replicas : usualReplicas_))
          sum.underReplicatedBytes += row.allocated();
      }
    }
  }
}

Task<PolicyAudit::Owners> PolicyAudit::ownersOf(InodeId file, Walks& walks) {
  Owners owners;
  std::vector<StoragePolicy> values;
  for (InodeId at;;) {
    auto store = queries_.store();
    at = meta::nextDirectoryOf(store, file, at);
    if (!at) {
      if (values.empty() && store.isUnnamed(file)) {
        owners.isUncounted = true;
        values.push_back(meta::policyOf(store, file));
      }
      owners.strongest = meta::strongestOf(store, values);
      owners.coldAboveBytes =
          meta::coldAboveBytes(store, file, clock_.wallTime().sec, &walks.policies);
      co_return owners;
    }
    auto known = walks.policies.size() + walks.inState.size();
    auto nearest = meta::nearestPolicy(store, at, &walks.policies);
    if (std::ranges::count(values, nearest.policy) == 0) values.push_back(nearest.policy);
    if (isInStateDirectory(store, at, walks.inState)) {
      owners.isUncounted = true;
    } else {
      owners.policies.emplace(nearest.directory, nearest.policy);
    }
    if (slices_.exhausts(1 + walks.policies.size() + walks.inState.size() - known))
      co_await slices_.pause();
  }
}

void PolicyAudit::finish(ChainId id) {
  auto pass = passes_.extract(id);
  if (!pass) return;
  auto& finished = chains_[id].finished;
  for (auto& [directory, old] : finished.counts) {
    auto& total = totals_.at(directory);
    total = {total.bytes - old.bytes, total.underReplicatedBytes - old.underReplicatedBytes};
    if (total.bytes == 0) totals_.erase(directory);
  }
  finished = kj::mv(pass.mapped().tally);
  for (auto& [directory, found] : finished.counts) {
    auto& total = totals_[directory];
    total = {total.bytes + found.bytes, total.underReplicatedBytes + found.underReplicatedBytes};
  }
  withMisplaced_.erase(id);
  if (!finished.isEmpty()) withMisplaced_.insert(id);
}

void PolicyAudit::forget(InodeId directory) {
  // The blocks may have moved below another policy since they were counted.
  auto drop = [directory](Tally& tally) {
    tally.hasUncounted |= tally.counts.erase(directory) != 0;
  };
  for (auto& [id, pass] : passes_) drop(pass.tally);
  if (totals_.erase(directory) == 0) return;
  for (auto id : withMisplaced_) drop(chains_[id].finished);
}

// --- results ---

Misplaced PolicyAudit::countOf(InodeId directory) const {
  auto found = totals_.find(directory);
  return found == totals_.end() ? Misplaced() : found->second;
}

PolicyAudit::Tick PolicyAudit::scannedUpTo() {
  if (!isActive_) return now_;
  followReplicaCount();
  auto oldest = now_;
  for (auto& [id, chain] : cluster_.view().chains)
    oldest = std::min(oldest, outdatedPass(id).value_or(now_));
  return oldest;
}

bool PolicyAudit::isScanned(InodeId directory, Tick upTo) const {
  auto found = directoryChanged_.find(directory);
  return upTo >= allDirectoriesChanged_ &&
         (found == directoryChanged_.end() || upTo >= found->second);
}

}  // namespace dfs
