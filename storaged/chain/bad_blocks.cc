#include "storaged/chain/bad_blocks.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kName = "bad-blocks";
constexpr const char* kNewName = "bad-blocks.new";
constexpr const char* kLost = "lost";
constexpr size_t kListBytesMax = kBadBlocksMax * 32;
constexpr uint64_t kLostRetryMs = 1'000;  // reads of a lost block cause no more repairs than that
constexpr uint64_t kTendMs =
    2'000;  // between looks at one of them: others may have a good copy again

}  // namespace

BadBlocks::BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
                     BlockRepairer& repairer)
    : env_(env),
      keeper_(keeper),
      store_(store),
      locks_(locks),
      repairer_(repairer),
      tasks_([this](kj::Exception&& e) {
        KJ_LOG(ERROR, "repair of bad replicas has stopped", e);
        tending_ = false;
      }) {}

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
  return static_cast<size_t>(
      std::count_if(bad_.begin(), bad_.end(), [](auto& entry) { return entry.second.lost; }));
}

void BadBlocks::note(BlockId block, const Bad& now) {
  auto known = bad_.find(block);
  if (known == bad_.end() && bad_.size() >= kBadBlocksMax) return;
  if (known == bad_.end() || known->second.lost != now.lost) ++changes_;
  bad_[block] = now;
  if (tending_) return;
  tending_ = true;
  tasks_.add(tend());
}

void BadBlocks::forget(BlockId block) {
  if (bad_.erase(block) != 0) ++changes_;
}

void BadBlocks::repaired(BlockId block) {
  ++repaired_;
  repairedAtSec_ = env_.clock.wallTime().sec;
  forget(block);
}

void BadBlocks::found(BlockId block) {
  KJ_IF_MAYBE(stored, store_.find(block)) {
    auto known = bad_.find(block);
    if (known == bad_.end()) {
      note(block, {stored->at, false});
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
  KJ_DEFER(mending_.erase(block));
  bool still = false;
  KJ_IF_MAYBE(s, store_.find(block)) still = s->at == at;
  if (still && mayRepair(block)) co_await repairLocked(block);
}

Task<void> BadBlocks::checkSharers(std::vector<SharedUnits> sharing) {
  for (auto& shared : sharing) {
    // Only those that are news, or two would keep each other repairing.
    if (bad_.contains(shared.other) || bad_.size() >= kBadBlocksMax) continue;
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
    co_await env_.clock.timer().afterDelay(kTendMs * kj::MILLISECONDS);
    std::vector<BlockId> news;
    for (auto& [block, bad] : bad_) {
      bool untried = !bad.triedMs || stillBad(block) == nullptr;
      if (store_.find(block) == nullptr || (untried && mayRepair(block))) news.push_back(block);
    }
    for (auto block : news) co_await recheck(block);
    // Where the state of one changes, that of the others probably does.
    for (auto before = changes_ - 1; !bad_.empty() && changes_ != before;) {
      before = changes_;
      auto next = bad_.upper_bound(last_);
      last_ = (next == bad_.end() ? bad_.begin() : next)->first;
      co_await recheck(last_);
    }
  }
  tending_ = false;
}

Task<void> BadBlocks::recheck(BlockId block) {
  auto err = co_await verify(block);
  if (err != Errno::CORRUPT) {
    forget(block);  // it was deleted or written to since, or the disk gives the right bytes again
    co_return;
  }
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
  std::string text = "1\n";
  for (auto& [block, bad] : bad_) {
    text += std::to_string(block.value) + (bad.lost ? std::string(" ") + kLost : "") + "\n";
  }
  auto opened = co_await env_.disk.open(kNewName, OpenMode::CREATE);
  auto err = opened.err();
  if (opened.ok()) {
    auto& file = **opened;
    err = co_await file.truncate(0);
    if (err == Errno::OK) err = co_await file.write(0, kj::StringPtr(text.c_str()).asBytes());
    if (err == Errno::OK) err = co_await file.sync();
  }
  if (err == Errno::OK) err = co_await env_.disk.rename(kNewName, kName);
  if (err == Errno::OK) err = co_await env_.disk.syncDirectory("");
  // On a full disk it is tried again with the next change.
  if (err != Errno::OK) KJ_LOG(WARNING, "the list of bad blocks cannot be written", nameOf(err));
  saved_ = changes;
}

Task<void> BadBlocks::load() {
  auto opened = co_await env_.disk.open(kName, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return;
  auto size = kj::min<uint64_t>((*opened)->size(), kListBytesMax);
  auto bytes = kj::heapArray<kj::byte>(size);
  auto got = co_await (*opened)->read(0, bytes);
  if (!got.ok()) co_return;
  std::istringstream lines(std::string(reinterpret_cast<char*>(bytes.begin()), *got));
  std::string version, line;
  if (!std::getline(lines, version) || version != "1") co_return;
  while (std::getline(lines, line)) {
    std::istringstream words(line);
    uint64_t id = 0;
    std::string lost;
    words >> id >> lost;
    co_await store_.prefetch(BlockId(id));
    KJ_IF_MAYBE(stored, store_.find(BlockId(id)))
      note(BlockId(id), {stored->at, lost == kLost, ~UnitSet()});
  }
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
