#include "nameserver/session/space/tail_trimmer.h"

#include "common/cluster/space_rule.h"
#include "nameserver/blocks/chain_class.h"
#include "nameserver/meta/block_references.h"

namespace dfs {
namespace {

constexpr size_t kTailsMax = 65536;
constexpr size_t kTailsPerStep = 1024;
constexpr size_t kTrimsAtOnce = 32;
constexpr size_t kTailRecallsMax = 256;
constexpr uint64_t kTrimRetryMs = 2'000;
constexpr uint64_t kTrimReportedMs = 2'000;
constexpr uint64_t kHolderSilentMs = 3'000;
constexpr uint64_t kTailsUrgentShare = 6;  // of the space is free: before history expires (P4)

bool isWorthTrimming(const View& view, const StoredExtent& stored, uint32_t kept) {
  const auto* chain = view.chain(stored.block.chain());
  return kept < stored.length &&
         (chain == nullptr || trimSavesSpace(stored.code, stored.length, kept, chain->replicas));
}

}  // namespace

kj::Promise<void> TailTrimmer::pause(uint64_t ms) {
  return env_.clock.sleep(ms);
}

TailTrimmer::Classes TailTrimmer::shortClasses() {
  auto classes = placement_.separateClasses();
  std::erase_if(classes, [this](StorageClass storageClass) {
    auto space = placement_.classSpace(storageClass);
    return !space.settled || space.bytesFree >= space.bytes / kTailsUrgentShare;
  });
  return classes;
}

bool TailTrimmer::liesOn(BlockId block, const Classes& classes) {
  return std::ranges::any_of(classes, [&](StorageClass storageClass) {
    return takesSpaceOn(cluster_.view(), block.chain(), storageClass);
  });
}

uint64_t TailTrimmer::bytesExpected() {
  uint64_t bytes = now() < reportedMs_ ? trimmedBytes_ : 0;
  for (auto& [block, tail] : tails_) bytes += tail.truncated ? tail.bytes : 0;
  return bytes;
}

// --- finding tails ---

void TailTrimmer::beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
  auto store = queries_.store();
  auto dropped = meta::referenceDroppedBy(store, table, key, next);
  if (dropped && dropped->end > kUnitBytes) add(dropped->block, dropped->end, true);
}

void TailTrimmer::sessionFenced(SessionId id, bool clean) {
  // LeaseService is notified later, so the session still has its leases.
  if (!clean && leases_.heldCount(id) != 0) rescan();  // for its uncommitted appends
}

void TailTrimmer::add(BlockId block, uint32_t formerLength, bool truncated) {
  if (tails_.size() >= kTailsMax && !tails_.contains(block)) return rescan();
  auto& tail = tails_.try_emplace(block, Tail{.sinceMs = now()}).first->second;
  tail.bytes = tail.formerLength = std::max(tail.formerLength, formerLength);
  tail.truncated |= truncated;
}

void TailTrimmer::request(ScanRequests& requests) {
  requests.all |= std::exchange(wantsScan_, false);
}

kj::Promise<void> TailTrimmer::visit(const ScanPage& page) {
  auto store = queries_.store();
  for (auto& block : page.blocks) {
    auto& stored = block.head;
    auto usesAll = [&](auto& use) {
      return unitsTouched(0, use.end) * kUnitBytes >= stored.length;
    };
    if (std::ranges::any_of(block.uses, usesAll)) continue;
    auto referenced = meta::referencesTo(store, block.id, stored.length).length;
    if (isWorthTrimming(cluster_.view(), stored, referenced) &&
        !mayHoldForgottenWrites(stored.epoch, backupEpoch(store, page.chain),
                                cluster_.view().version))
      add(block.id, stored.length, false);
  }
  return kj::READY_NOW;
}

// --- trimming ---

Task<bool> TailTrimmer::trimSome() {
  std::erase_if(recalls_, [this](auto& one) { return !recalling_.contains(one.first); });
  if (tails_.empty()) co_return false;
  auto urgent = shortClasses();
  auto store = queries_.store();
  std::vector<BlockId> unleased;
  auto at = tails_.upper_bound(trimCursor_);
  for (size_t n = 0; at != tails_.end() && n < kTailsPerStep && unleased.size() < kTrimsAtOnce;
       ++n) {
    auto block = trimCursor_ = at->first;
    auto& tail = at->second;
    auto references = meta::referencesTo(store, block, tail.formerLength);
    if (references.length == 0 || references.length >= tail.formerLength) {
      at = tails_.erase(at);
      continue;
    }
    ++at;
    tail.bytes = tail.formerLength - references.length;
    bool isDue =
        now() >= tail.sinceMs + kReclaimGraceMs || (tail.truncated && liesOn(block, urgent));
    if (!isDue || now() < tail.retryMs || recalls_.contains(block)) continue;
    if (!leases_.holder(references.writable)) {
      unleased.push_back(block);
    } else if (recalls_.size() < kTailRecallsMax && mayRecall(block, references.writable)) {
      kj::Promise<void> recall = recallAndTrim(block, references.writable);
      recalls_.emplace(block, recall.eagerlyEvaluate(nullptr));
    }
  }
  bool more = at != tails_.end();
  if (!more) trimCursor_ = BlockId();
  kj::Vector<kj::Promise<void>> trims;
  for (auto block : unleased) trims.add(trimOrPostpone(block));
  co_await kj::joinPromises(trims.releaseAsArray());
  co_return more;
}

bool TailTrimmer::mayRecall(BlockId block, InodeId ino) {
  // Waiting for an unreachable holder evicts it (S2), which only a lack of space justifies.
  auto holder = sessions_.find(leases_.holder(ino));
  return holder == nullptr || now() - holder->heardMs < kHolderSilentMs ||
         liesOn(block, shortClasses());
}

Task<void> TailTrimmer::untilSilent(BlockId block, InodeId ino) {
  do {
    co_await pause(kHolderSilentMs);
  } while (mayRecall(block, ino));
}

Task<void> TailTrimmer::recallAndTrim(BlockId block, InodeId ino) {
  // The hold keeps a busy writer from changing the block again before each attempt.
  recalling_.insert(block);
  KJ_DEFER(recalling_.erase(block));
  kj::Promise<void> silent = untilSilent(block, ino);
  auto givenUp = silent.then([]() { return kj::Own<LeaseTable::Hold>(); });
  auto hold = co_await leases_.use(ino, SessionId()).exclusiveJoin(kj::mv(givenUp));
  if (hold.get() != nullptr) co_await trimOrPostpone(block);
}

Task<void> TailTrimmer::trimOrPostpone(BlockId block) {
  auto err = co_await trim(block);
  auto tail = tails_.find(block);
  if (tail == tails_.end() || err == Errno::OK) co_return;
  if (err == Errno::AGAIN || err == Errno::STALE || err == Errno::NO_SPACE) {
    tail->second.retryMs = now() + kTrimRetryMs;
    if (err == Errno::NO_SPACE) tail->second.truncated = false;  // no writer is to wait for it
  } else {
    tails_.erase(tail);  // The block is damaged, and is left to a later scan.
  }
}

Task<Errno> TailTrimmer::trim(BlockId block) {
  auto guarded = co_await guard_.guard(block);
  if (!guarded.ok()) co_return guarded.err();
  auto target = guarded->stored;
  auto referenced = guarded->referenced;
  if (referenced != 0 && isWorthTrimming(cluster_.view(), target, referenced)) {
    auto freed = std::exchange(target.length, referenced) - referenced;
    auto err = co_await trimBlock(env_, cluster_, guarded->head, target);
    if (err != Errno::OK) co_return err;
    trimmedBytes_ = (now() < reportedMs_ ? trimmedBytes_ : 0) + freed;
    reportedMs_ = now() + kTrimReportedMs;
  }
  // The next step drops the entry, unless the file was truncated further meanwhile.
  if (auto tail = tails_.find(block); tail != tails_.end())
    tail->second = {referenced, tail->second.truncated, now()};
  co_return Errno::OK;
}

}  // namespace dfs
