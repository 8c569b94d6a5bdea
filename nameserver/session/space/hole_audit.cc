#include "nameserver/session/space/hole_audit.h"

#include "common/cluster/versions.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace {

constexpr size_t kHoleSuspectsMax = 65536;
constexpr size_t kAuditedRowsPerStep = kSparseRowsPerCommandMax;
constexpr uint64_t kSecondLookMs = 2 * kPublishAfterMs;
constexpr uint64_t kHolderResponsiveMs = 3'000;

HoleMap majorityOf(const UnitSet& a, const UnitSet& b, const UnitSet& c) {
  return HoleMap((a & b) | (a & c) | (b & c));
}

}  // namespace

// --- commits ---

bool HoleAudit::distrusts(SessionId id, schema::Command::Reader command) {
  if (!command.getDo().isPublish()) return false;
  auto publish = command.getDo().getPublish();
  auto session = sessions_.find(id);
  bool mayCheat =
      session != nullptr && session->restrictions && quotas_.quotaOf(InodeId(publish.getIno()));
  return mayCheat && !queries_.isAnswered(fromWire(command.getRequest()));
}

Task<void> HoleAudit::review(schema::Publish::Builder publish) {
  InodeId ino(publish.getIno());
  auto store = queries_.store();
  std::set<BlockId> claimed;
  for (auto sent : publish.asReader().getRows()) {
    auto row = fromWire(sent);
    auto old = store.row(ino, row.index).orDefault({});
    if (row.holes.empty()) continue;
    if (old.block != row.block || (row.holes.units() & ~old.holes.units()).any())
      claimed.insert(row.block);
  }
  auto file = store.inode(ino).orDefault({});
  if (file.allocated < file.size || !claimed.empty()) sweepSoon(ino);
  if (claimed.empty()) co_return;
  auto stored = co_await askStores(kj::mv(claimed));
  for (auto sent : publish.getRows()) {
    auto row = fromWire(sent.asReader());
    auto found = stored.told.find(row.block);
    if (found == stored.told.end()) continue;
    HoleMap confirmed(row.holes.units() & found->second.units());
    if (confirmed != row.holes) sent.setHoles(confirmed.bytes());
  }
}

// --- finding suspects ---

void HoleAudit::suspectIfOther(RowId id, const meta::RowRecord& row, const HoleMap& stored) {
  if (stored.below(row.end) != row.holes && suspects_.size() < kHoleSuspectsMax)
    suspects_.try_emplace(id, Suspect{stored, row.shared ? 0 : now() + kSecondLookMs});
}

kj::Promise<void> HoleAudit::visit(const ScanPage& page) {
  auto store = queries_.store();
  for (auto& block : page.blocks) {
    if (!block.head.holes || block.head.length <= kUnitBytes) continue;
    auto& stored = *block.head.holes;
    for (auto& use : block.uses) {
      if (stored.empty() && !use.hasHoles) continue;
      auto row = store.row(use.ino, use.index).orDefault({});
      if (row.block == block.id) suspectIfOther({use.ino, use.index}, row, stored);
    }
  }
  return kj::READY_NOW;
}

void HoleAudit::sweepSoon(InodeId ino) {
  if (sweeps_.size() >= kHoleSuspectsMax) return;
  auto& sweep = sweeps_.try_emplace(ino, Sweep{now() + kPublishAfterMs}).first->second;
  sweep.again = sweep.next != 0;
}

void HoleAudit::sweepSome() {
  if (suspects_.size() > kHoleSuspectsMax / 2) return;
  auto store = queries_.store();
  auto at = sweeps_.upper_bound(sweepCursor_);
  for (size_t seen = 0; at != sweeps_.end() && seen < kAuditedRowsPerStep; ++seen) {
    auto ino = sweepCursor_ = at->first;
    auto& sweep = at++->second;
    if (now() < sweep.dueMs) continue;
    auto rows = meta::rowsIn(store, ino, sweep.next, UINT64_MAX, kAuditedRowsPerStep);
    seen += rows.size();
    for (auto& one : rows) {
      if (!one.row.holes.empty()) suspects_.try_emplace({ino, one.index});
    }
    if (rows.size() == kAuditedRowsPerStep) {
      sweep.next = rows.back().index + 1;
    } else if (sweep.again) {
      sweep = {now() + kSecondLookMs};
    } else {
      sweeps_.erase(ino);
    }
  }
  if (at == sweeps_.end()) sweepCursor_ = InodeId();
}

// --- correcting ---

std::map<HoleAudit::RowId, HoleAudit::Suspect> HoleAudit::takeDue() {
  std::map<RowId, Suspect> due;
  auto nowMs = now();
  auto at = suspects_.lower_bound(suspectCursor_);
  while (at != suspects_.end() && due.size() < kAuditedRowsPerStep) {
    auto one = at++;
    if (one->second.dueMs <= nowMs) due.insert(suspects_.extract(one));
  }
  suspectCursor_ = at == suspects_.end() ? RowId() : at->first;
  return due;
}

Task<HoleAudit::StoredHoles> HoleAudit::askStores(std::set<BlockId> blocks) {
  std::map<ChainId, std::vector<BlockId>> byChain;
  for (auto block : blocks) byChain[block.chain()].push_back(block);
  kj::Vector<kj::Promise<Outcome<StoredExtents>>> calls;
  StoredHoles holes;
  for (auto& [chain, some] : byChain) {
    if (cluster_.view().chain(chain) != nullptr) holes.silent.insert(chain);
    auto replicas = servingReplicas(cluster_.view(), chain);
    if (!replicas.empty()) calls.add(askExtents(env_, cluster_, replicas[0], kj::mv(some)));
  }
  auto answers = co_await kj::joinPromises(calls.releaseAsArray());
  for (auto& extents : answers) {
    if (!extents.ok()) continue;
    for (auto& stored : *extents) {
      holes.silent.erase(stored.block.chain());
      if (stored.holes) holes.told[stored.block] = kj::mv(*stored.holes);
    }
  }
  co_return kj::mv(holes);
}

Task<bool> HoleAudit::checkSome() {
  sweepSome();
  auto due = takeDue();
  if (due.empty()) co_return false;
  auto rowOf = [this](RowId id) -> meta::RowRecord {
    return queries_.store().row(id.first, id.second).orDefault({});
  };
  std::set<BlockId> blocks;
  for (auto& one : due) blocks.insert(rowOf(one.first).block);
  auto stored = co_await askStores(kj::mv(blocks));
  std::vector<Correction> corrections;
  for (auto& [id, suspect] : due) {
    auto row = rowOf(id);
    // Kept as suspects, the rows of one dead chain could crowd out all others.
    if (stored.silent.contains(row.block.chain())) sweepSoon(id.first);
    auto found = stored.told.find(row.block);
    if (found == stored.told.end() || queries_.store().anyInode(id.first) == nullptr) continue;
    suspectIfOther(id, row, found->second);
    if (!suspect.seen) continue;
    auto holes =
        majorityOf(row.holes.units(), suspect.seen->units(), found->second.units()).below(row.end);
    if (holes != row.holes)
      corrections.push_back({id.first, {id.second, row.block, row.end, row.shared, kj::mv(holes)}});
  }
  if (!corrections.empty() && !replicator_.status().full) co_await correct(kj::mv(corrections));
  co_return false;
}

Task<void> HoleAudit::correct(std::vector<Correction> corrections) {
  std::vector<Touched> files;
  for (auto& one : corrections) {
    if (files.empty() || files.back().ino != one.ino) files.push_back({one.ino, "", false});
  }
  auto invalidation = watches_.begin(files, SessionId());
  co_await invalidation->forgotten();
  auto command = stamper_.own();
  auto list = command->getRoot<schema::Command>().getDo().initCorrectHoles(corrections.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setIno(corrections[i].ino.value);
    toWire(corrections[i].row, list[i].initRow());
  }
  co_await replicator_.propose(kj::mv(command));
  for (auto& file : files) {
    // The holder has the old rows. But a recall evicts one that is unreachable (S2).
    auto holder = sessions_.find(leases_.table().holder(file.ino));
    if (holder == nullptr) continue;
    if (now() - holder->heardMs < kHolderResponsiveMs || quotas_.forbidsFilling(file.ino))
      leases_.startRecall(file.ino);
  }
}

}  // namespace dfs
