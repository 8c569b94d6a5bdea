#include "nameserver/session/space/tail_trimmer.h"

#include "nameserver/meta/block_references.h"

namespace dfs {
namespace {

constexpr size_t kTailsMax = 65536;
constexpr size_t kTailsPerStep = 1024;
constexpr size_t kTrimsAtOnce = 32;
constexpr size_t kTailRecallsMax = 256;
constexpr uint64_t kTailScanPeriodMs = 600'000;
constexpr uint64_t kTailScanGapMs = 20'000;  // at least, between two of one chain
constexpr uint64_t kTailScanRestPerWork = 4;
constexpr uint64_t kTrimRetryMs = 2'000;
constexpr uint64_t kTrimReportedMs = 2'000;
constexpr uint64_t kHolderSilentMs = 3'000;
constexpr uint64_t kTailsUrgentShare = 6;  // of the space is free: before history expires (P4)

}  // namespace

kj::Promise<void> TailTrimmer::pause(uint64_t ms) {
  return env_.clock.timer().afterDelay(ms * kj::MILLISECONDS);
}

bool TailTrimmer::isShortOfSpace() {
  auto space = cluster_.space();
  return space.settled && space.bytesFree < space.bytes / kTailsUrgentShare;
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

Task<bool> TailTrimmer::scanSome() {
  if (std::exchange(scannedFormat_, cluster_.view().format) != cluster_.view().format) rescan();
  std::vector<ChainId> chains;
  auto next = scans_.begin();
  for (auto& [id, chain] : cluster_.view().chains) {
    next = scans_.try_emplace(next, id);
    auto& scan = next++->second;
    bool isOutdated = scan.epoch != chain.epoch || scan.rescans != rescans_;
    auto dueMs = scan.beganMs + (isOutdated ? kTailScanGapMs : kTailScanPeriodMs);
    if (scan.above == BlockId() && (scan.epoch == 0 || now() >= dueMs))
      scan = {BlockId(id, 0), chain.epoch, rescans_, now()};
    if (scan.above != BlockId() && chain.servingCount() != 0) chains.push_back(id);
  }
  bool progressed = false;
  for (auto chain : chains) {
    if (tails_.size() + kTailsPerStep > kTailsMax) co_return false;
    auto beganMs = now();
    bool answered = co_await scanPage(chain);
    progressed |= answered;
    if (answered) co_await pause(kTailScanRestPerWork * (now() - beganMs));
  }
  co_return progressed;
}

Task<bool> TailTrimmer::scanPage(ChainId chain) {
  auto replicas = servingReplicas(cluster_.view(), chain);
  if (replicas.empty()) co_return false;
  auto store = queries_.store();
  auto blocks = meta::referencedBlocks(store, scans_[chain].above, kTailsPerStep);
  auto next = blocks.size() < kTailsPerStep ? BlockId() : blocks.back();
  Outcome<StoredExtents> extents = StoredExtents();
  if (!blocks.empty()) extents = co_await askExtents(env_, cluster_, replicas[0], kj::mv(blocks));
  if (extents.err() == Errno::AGAIN) co_return false;
  // The upgrade of an older store changes the epoch, which starts another scan.
  scans_[chain].above = extents.ok() ? next : BlockId();
  if (!extents.ok()) co_return true;
  auto current = queries_.store();
  for (auto& stored : *extents) {
    auto needed = meta::referencesTo(current, stored.block, stored.length).length;
    if (needed < stored.length &&
        !mayHoldForgottenWrites(stored.epoch, backupEpoch(current, chain), cluster_.view().version))
      add(stored.block, stored.length, false);
  }
  co_await holes_.compare(kj::mv(*extents));
  co_return true;
}

// --- trimming ---

Task<bool> TailTrimmer::trimSome() {
  std::erase_if(recalls_, [this](auto& one) { return !recalling_.contains(one.first); });
  if (tails_.empty()) co_return false;
  bool isUrgent = isShortOfSpace();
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
    bool isDue = now() >= tail.sinceMs + kReclaimGraceMs || (isUrgent && tail.truncated);
    if (!isDue || now() < tail.retryMs || recalls_.contains(block)) continue;
    if (!leases_.holder(references.writable)) {
      unleased.push_back(block);
    } else if (recalls_.size() < kTailRecallsMax && mayRecall(references.writable)) {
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

bool TailTrimmer::mayRecall(InodeId ino) {
  // Waiting for an unreachable holder evicts it (S2), which only a lack of space justifies.
  auto holder = sessions_.find(leases_.holder(ino));
  return holder == nullptr || now() - holder->heardMs < kHolderSilentMs || isShortOfSpace();
}

Task<void> TailTrimmer::untilSilent(InodeId ino) {
  do {
    co_await pause(kHolderSilentMs);
  } while (mayRecall(ino));
}

Task<void> TailTrimmer::recallAndTrim(BlockId block, InodeId ino) {
  // The hold keeps a busy writer from changing the block again before each attempt.
  recalling_.insert(block);
  KJ_DEFER(recalling_.erase(block));
  auto givenUp =
      kj::Promise<void>(untilSilent(ino)).then([]() { return kj::Own<LeaseTable::Hold>(); });
  auto hold = co_await leases_.use(ino, SessionId()).exclusiveJoin(kj::mv(givenUp));
  if (hold.get() != nullptr) co_await trimOrPostpone(block);
}

Task<void> TailTrimmer::trimOrPostpone(BlockId block) {
  auto err = co_await trim(block);
  auto tail = tails_.find(block);
  if (tail == tails_.end() || err == Errno::OK) co_return;
  if (err == Errno::AGAIN || err == Errno::STALE || err == Errno::NO_SPACE) {
    tail->second.retryMs = now() + kTrimRetryMs;
  } else {
    tails_.erase(tail);  // an older store or a damaged block: left to a later scan
  }
}

Task<Errno> TailTrimmer::trim(BlockId block) {
  auto replicas = servingReplicas(cluster_.view(), block.chain());
  if (replicas.empty()) co_return Errno::AGAIN;
  std::vector<BlockId> blocks{block};
  auto extents = co_await askExtents(env_, cluster_, replicas[0], kj::mv(blocks));
  if (!extents.ok()) co_return extents.err();
  auto target = extents->front();

  auto store = queries_.store();
  auto references = meta::referencesTo(store, block);
  if (leases_.holder(references.writable)) co_return Errno::AGAIN;
  if (references.length != 0 && references.length < target.length) {
    auto freed = std::exchange(target.length, references.length) - references.length;
    co_await replicator_.settled();  // no power failure takes the truncation back (Y9)
    co_await replicator_.confirm();  // no other leader has granted the lease
    auto err = co_await trimBlock(env_, cluster_, replicas[0], target);
    if (err != Errno::OK) co_return err;
    trimmedBytes_ = (now() < reportedMs_ ? trimmedBytes_ : 0) + freed;
    reportedMs_ = now() + kTrimReportedMs;
  }
  // The next step drops the entry, unless the file was truncated further meanwhile.
  if (auto tail = tails_.find(block); tail != tails_.end())
    tail->second = {references.length, tail->second.truncated, now()};
  co_return Errno::OK;
}

}  // namespace dfs
