#include "storaged/chain/bad_blocks.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/storage/whole_file.h"
#include "storaged/block/scrub_mark.h"

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kName = "bad-blocks";
constexpr const char* kNewName = "bad-blocks.new";
constexpr const char* kLost = "lost";
constexpr size_t kListBytesMax = kBadBlocksMax * 32;
constexpr uint64_t kWideDamageBlocks = 16;  // so many finds are unlikely to be all
constexpr size_t kQueuedRepairsMax = 16;    // then the scrub waits
constexpr size_t kCheckedPerPage = 1024;
constexpr uint64_t kLostRetryMs = 1'000;  // reads of a lost block cause no more repairs than that
constexpr uint64_t kTendMs =
    2'000;  // between looks at one of them: others may have a good copy again

}  // namespace

BadBlocks::BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
                     BlockRepairer& repairer, size_t entriesMax)
    : env_(env),
      keeper_(keeper),
      store_(store),
      locks_(locks),
      repairer_(repairer),
      entriesMax_(std::min(entriesMax, kBadBlocksMax)),
      tasks_([this](kj::Exception&& e) {
        KJ_LOG(ERROR, "repair of bad replicas has stopped", e);
        tending_ = false;
      }) {
  keeper_.onInstall([this]() {
    // A member with good replicas may have returned.
    for (auto chain : keeper_.reconfigured()) {
      if (counts_.contains(chain)) dueChains_.insert(chain);
    }
  });
}

uint32_t BadBlocks::Bad::intactBytes() const {
  uint32_t unit = 0;
  while (unit < kUnitsPerBlock && !left[unit]) ++unit;
  return unit * kUnitBytes;
}

const BadBlocks::Bad* BadBlocks::stillBad(BlockId block) const {
  auto known = bad_.find(block);
  if (known == bad_.end()) return nullptr;
  bool same = store_.find(block).orDefault(StoredBlock()).at == known->second.at;
  return same ? &known->second : nullptr;
}

size_t BadBlocks::lost() const {
  size_t total = 0;
  for (const auto& [chain, counts] : counts_) total += counts.lost;
  return total;
}

size_t BadBlocks::fragments() const {
  size_t total = 0;
  for (auto at = counts_.upper_bound(kLastBlock.chain()); at != counts_.end(); ++at)
    total += at->second.repairable + at->second.lost;
  return total;
}

void BadBlocks::note(BlockId block, const Bad& now) {
  auto known = bad_.find(block);
  if (known == bad_.end() && isFull()) return requireNewScrub();
  if (known == bad_.end() || known->second.lost != now.lost) {
    forget(block);
    auto& counts = counts_[block.chain()];
    ++(now.lost ? counts.lost : counts.repairable);
    ++changes_;
  }
  bad_[block] = now;
  startTending();
}

void BadBlocks::forget(BlockId block) {
  auto entry = bad_.extract(block);
  if (!entry) return;
  auto& counts = counts_.at(block.chain());
  --(entry.mapped().lost ? counts.lost : counts.repairable);
  if (counts.lost == 0 && counts.repairable == 0) counts_.erase(block.chain());
  ++changes_;
}

void BadBlocks::startTending() {
  if (!std::exchange(tending_, true)) tasks_.add(tend());
}

void BadBlocks::requireNewScrub() {
  needsNewScrub_ = true;
  if (std::exchange(isUnverified_, true)) return;
  KJ_LOG(WARNING, "this store may have bad replicas that it has not found: it verifies all blocks");
  ++changes_;
  found_.wake();
  tasks_.add(save());
  startTending();
}

void BadBlocks::scrubBegins() {
  needsNewScrub_ = false;
  findsSinceScrub_ = 0;
}

void BadBlocks::scrubEnds() {
  findsSinceScrub_ = 0;
  if (!isUnverified_ || needsNewScrub_) return;
  isUnverified_ = false;
  ++changes_;
  startTending();
}

Task<void> BadBlocks::followDamagedFiles() {
  for (;;) {
    auto files = store_.condition().damagedSegments;
    if (std::exchange(damagedFilesSeen_, files) != files) requireNewScrub();
    co_await store_.nextDamage();
  }
}

Task<void> BadBlocks::awaitFewerRepairs() {
  while (mending_.size() >= kQueuedRepairsMax) co_await mended_.next();
}

void BadBlocks::repaired(BlockId block) {
  ++repaired_;
  repairedAtSec_ = env_.clock.wallTime().sec;
  forget(block);
}

void BadBlocks::relabeled(BlockId block, BlockVersion from) {
  auto known = bad_.find(block);
  if (known == bad_.end() || known->second.at != from) return;
  known->second.at = store_.find(block).orDefault(StoredBlock()).at;
  ++changes_;
}

void BadBlocks::found(BlockId block) {
  KJ_IF_MAYBE(stored, store_.find(block)) {
    auto known = bad_.find(block);
    if (known == bad_.end()) {
      note(block, {stored->at, false});
      if (++findsSinceScrub_ >= kWideDamageBlocks) requireNewScrub();
      found_.wake();
    }
    auto bad = stillBad(block);
    if (bad != nullptr && bad->lost && bad->triedMs &&
        env_.clock.bootMs() < *bad->triedMs + kLostRetryMs)
      return;
    if (mending_.insert(block).second) tasks_.add(mend(block, stored->at));
  }
}

void BadBlocks::holdsLostUnits(BlockId block) {
  KJ_IF_MAYBE(stored, store_.find(block)) {
    note(block, {stored->at, true, store_.lost(block)});
    tasks_.add(save());  // at once: the block no longer looks missing to fsck
  }
}

Task<void> BadBlocks::mend(BlockId block, BlockVersion at) {
  auto lock = co_await locks_.exclusive(block);
  KJ_DEFER({
    mending_.erase(block);
    mended_.wake();
  });
  bool still = false;
  KJ_IF_MAYBE(s, store_.find(block)) still = s->at == at;
  if (still && mayRepair(block)) co_await repairLocked(block);
}

Task<void> BadBlocks::checkSharers(std::vector<SharedUnits> sharing) {
  for (auto& shared : sharing) {
    // Only those that are news, or two would keep each other repairing.
    if (bad_.contains(shared.other) || isFull()) continue;
    auto err = co_await verify(shared.other, ~shared.units);
    if (err == Errno::CORRUPT) found(shared.other);
  }
}

Task<Repaired> BadBlocks::repairLocked(BlockId block) {
  auto sharing = co_await store_.sharing(block);  // the repair ends that of the bad units
  auto result = co_await repairer_.repair(block);
  auto before = stillBad(block);
  if (before == nullptr || !before->triedMs || result.whole())
    tasks_.add(checkSharers(kj::mv(sharing)));
  if (result.whole()) {
    KJ_LOG(INFO, "repaired a bad replica of a block", block);
    repaired(block);
    co_return result;
  }
  auto known = bad_.find(block);
  bool wasLost = known != bad_.end() && known->second.lost;
  // A member that had nothing to offer is not waited for when it becomes unreachable.
  bool nothingNew = wasLost && result.left.any() && (result.left & ~known->second.left).none();
  if (nothingNew && result.err != Errno::NO_SPACE) result.lost = true;
  if (result.lost && !wasLost)
    KJ_LOG(ERROR, "units of a block are lost: no replica has them", block, result.left.count());
  KJ_IF_MAYBE(stored, store_.find(block))
    note(block, {stored->at, result.lost, result.left, env_.clock.bootMs()});
  co_return result;
}

kj::Promise<Repaired> BadBlocks::repair(BlockId block) {
  if (bad_.count(block) == 0) found_.wake();
  auto work = kj::Promise<Repaired>(lockAndRepair(block)).fork();
  tasks_.add(work.addBranch().ignoreResult());
  return work.addBranch();
}

Task<Repaired> BadBlocks::lockAndRepair(BlockId block) {
  auto lock = co_await locks_.exclusive(block);
  if (!keeper_.serves(block.chain())) co_return Repaired{Errno::WRONG_EPOCH};
  co_return co_await repairLocked(block);
}

Task<void> BadBlocks::tend() {
  while (!bad_.empty() || saved_ != changes_) {
    co_await save();
    co_await env_.clock.sleep(kTendMs);
    co_await checkNextPage();
    co_await retryOne();
    co_await retryDueChains();
  }
  tending_ = false;
}

Task<void> BadBlocks::checkNextPage() {
  // For entries that are deleted, overwritten or not tried yet. Where there are some, the next page follows at once.
  for (auto before = changes_ - 1; std::exchange(before, changes_) != changes_;) {
    for (size_t i = 0; i < kCheckedPerPage; ++i) {
      auto next = bad_.upper_bound(checkedTo_);
      checkedTo_ = next == bad_.end() ? BlockId() : next->first;
      if (next == bad_.end()) co_return;
      auto block = checkedTo_;
      co_await store_.prefetch(block);
      const auto* bad = stillBad(block);
      bool isUntried = bad_.contains(block) && (bad == nullptr || !bad->triedMs);
      if (store_.find(block) == nullptr || (isUntried && mayRepair(block))) co_await recheck(block);
    }
  }
}

Task<void> BadBlocks::retryOne() {
  // Of each chain in turn, so that one with many entries does not delay the others. Repairable entries go first.
  if (counts_.empty()) co_return;
  auto chain = counts_.upper_bound(retriedChain_);
  if (chain == counts_.end()) {
    chain = counts_.begin();
    ++retryRounds_;
  }
  retriedChain_ = chain->first;
  bool takesLost = chain->second.repairable == 0;
  auto skipped = retryRounds_ % (takesLost ? chain->second.lost : chain->second.repairable);
  auto entry = bad_.lower_bound(BlockId(retriedChain_, 0));
  while (entry->second.lost != takesLost || skipped-- > 0) ++entry;
  auto block = entry->first;
  co_await recheck(block);
  // Where the state of one changes, that of the others probably does.
  if (bad_.contains(block) && bad_.at(block).lost == takesLost) co_return;
  for (const auto& counts : counts_) dueChains_.insert(counts.first);
}

Task<void> BadBlocks::retryDueChains() {
  auto chains = std::exchange(dueChains_, {});
  for (auto chain : chains) {
    for (auto next = bad_.lower_bound(BlockId(chain, 0));
         next != bad_.end() && next->first.chain() == chain && mayRepair(next->first);) {
      auto block = next->first;
      co_await recheck(block);
      next = bad_.upper_bound(block);
    }
  }
}

Task<void> BadBlocks::recheck(BlockId block) {
  auto err = co_await verify(block);
  // It was deleted or written to since, or the disk gives the right bytes again.
  if (err == Errno::OK || err == Errno::NO_BLOCK) forget(block);
  if (err != Errno::CORRUPT) co_return;
  KJ_IF_MAYBE(stored, store_.find(block)) {
    if (mending_.insert(block).second) co_await mend(block, stored->at);
  }
}

Task<Errno> BadBlocks::verify(BlockId block, UnitSet skipped) {
  auto lock = co_await locks_.shared(block);
  co_return co_await store_.verify(block, skipped);
}

Task<void> BadBlocks::save() {
  auto turn = co_await saving_.alone();
  if (saved_ == changes_) co_return;
  auto changes = changes_;
  // The mark outlasts a list that could not be written.
  bool isMarked = isUnverified_;
  auto err = Errno::OK;
  if (isMarked) err = co_await setScrubMark(env_.disk);
  if (err == Errno::OK) err = co_await writeList();
  if (err != Errno::OK) {
    if (!std::exchange(hasSaveFailed_, true))
      KJ_LOG(WARNING, "the list of bad blocks cannot be written", nameOf(err));
    (void)co_await setScrubMark(env_.disk);
    co_return;
  }
  hasSaveFailed_ = false;
  saved_ = changes;
  if (!isMarked && !isUnverified_) co_await clearScrubMark(env_.disk);
}

Task<Errno> BadBlocks::writeList() {
  std::string text = "1\n";
  for (auto& [block, bad] : bad_) {
    text += std::to_string(block.value) + (bad.lost ? std::string(" ") + kLost : "") + "\n";
  }
  return replaceFile(env_.disk, kName, kNewName, kj::mv(text));
}

Task<void> BadBlocks::load() {
  bool isMarked = co_await hasScrubMark(env_.disk);
  isUnverified_ = isMarked;  // before anything is saved
  bool isComplete = co_await readList();
  if (isMarked || !isComplete) requireNewScrub();
  changes_ += isMarked;
  tasks_.add(followDamagedFiles());
}

Task<bool> BadBlocks::readList() {
  auto turn = co_await saving_.alone();  // or a part of it could be saved
  auto opened = co_await env_.disk.open(kName, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return opened.err() == Errno::NO_ENT;
  auto bytes = kj::heapArray<kj::byte>(kj::min<uint64_t>((*opened)->size(), kListBytesMax));
  auto got = co_await (*opened)->read(0, bytes);
  if (!got.ok()) co_return false;
  std::string text(reinterpret_cast<char*>(bytes.begin()), *got);
  std::istringstream lines(text);
  std::string line;
  if (!std::getline(lines, line) || line != "1") co_return false;
  bool isComplete = text.ends_with('\n');
  while (std::getline(lines, line)) {
    std::istringstream words(line);
    uint64_t id = 0;
    std::string lost;
    words >> id >> lost;
    isComplete = isComplete && id != 0 && (lost.empty() || lost == kLost);
    co_await store_.prefetch(BlockId(id));
    KJ_IF_MAYBE(stored, store_.find(BlockId(id)))
      note(BlockId(id), {stored->at, lost == kLost, ~UnitSet()});
  }
  co_return isComplete;
}

kj::Maybe<BlockVersion> BadBlocks::intactVersion(BlockId block, uint32_t bytes) {
  auto stored = store_.find(block).orDefault(StoredBlock());
  if (!stored.committed || stored.doubtful || stored.length < bytes || isCold(block, stored))
    return nullptr;
  if (all().contains(block) || (store_.lost(block) & unitsTouchedBy({0, bytes})).any())
    return nullptr;
  return stored.at;
}

}  // namespace dfs
