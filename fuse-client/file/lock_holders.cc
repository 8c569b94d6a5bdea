#include "fuse-client/file/lock_holders.h"

#include <algorithm>
#include <span>

namespace dfs {

LockHolders::Holder* LockHolders::find(const Key& key) {
  auto found = holders_.find(key);
  return found == holders_.end() ? nullptr : found->second.get();
}

std::vector<kj::Own<LockHolders::Holder>> LockHolders::takeVia(FileHandle via) {
  std::vector<kj::Own<Holder>> all;
  auto keys = byHandle_.extract(via);
  if (!keys) return all;
  for (auto& key : keys.mapped()) all.emplace_back(kj::addRef(*holders_.at(key)))->via.erase(via);
  return all;
}

kj::Own<LockHolders::Holder> LockHolders::holderOf(const Key& key) {
  auto& holder = holders_[key];
  if (holder.get() == nullptr) holder = kj::refcounted<Holder>(key);
  return kj::addRef(*holder);
}

void LockHolders::noteVia(Holder& holder, FileHandle via) {
  if (via == 0) return;
  holder.via.insert(via);
  byHandle_[via].insert(holder.key);
}

void LockHolders::forgetVia(Holder& holder) {
  for (auto via : holder.via) {
    auto found = byHandle_.find(via);
    found->second.erase(holder.key);
    if (found->second.empty()) byHandle_.erase(found);
  }
  holder.via.clear();
}

void LockHolders::forget(Holder& holder) {
  record(holder);
  if (!holder.held.empty() || !holder.lost.empty() || !holder.ops.empty()) return;
  noteReleased(holder);
  forgetVia(holder);
  holders_.erase(holder.key);
}

void LockHolders::noteReleased(Holder& holder) {
  KJ_IF_MAYBE(since, holder.sinceMs) {
    auto& period =
        released_.try_emplace(holder.key.ino, Period{*since, 0, holder.bytes}).first->second;
    period = {kj::min(period.fromMs, *since), clock_.bootMs(), period.bytes.with(holder.bytes)};
  }
  holder.sinceMs = nullptr;
}

void LockHolders::hold(Holder& holder, const FileLock& lock) {
  holder.held.set(lock.span, lock.kind, lock.pid);
  holder.held.noteUser(lock.uid);
  holder.noteChanged(lock.span);
  holder.pid = lock.pid;
  holder.bytes = holder.sinceMs == nullptr ? lock.span : holder.bytes.with(lock.span);
  if (holder.sinceMs == nullptr) holder.sinceMs = clock_.bootMs();
}

void LockHolders::lower(Holder& holder, LockSpan span, LockKind most) {
  holder.held.lower(span, most);
  holder.noteChanged(span);
  record(holder);
}

bool LockHolders::Operation::mayCost(const LockRanges& held) const {
  return !lowered.empty() && !held.covers(lock.span, lock.kind);
}

void LockHolders::lose(Holder& holder, const LockRanges::Range& range) {
  if (holder.lost.empty()) {
    KJ_LOG(ERROR, "a program has lost locks of a file", holder.key.ino, range.pid);
    ++losers_;
  }
  holder.lost.set(range.span, range.kind, range.pid);
  holder.noteChanged(range.span);
}

void LockHolders::loseAll(Holder& holder) {
  for (auto& range : holder.held.all()) lose(holder, range);
  record(holder);
  for (auto& op : holder.ops) {
    op->lost = true;
    op->changed.wake();
  }
}

void LockHolders::forgetLost(Holder& holder, LockSpan span) {
  if (holder.lost.empty()) return;
  holder.lost.set(span, LockKind::NONE);
  holder.noteChanged(span);
  if (holder.lost.empty()) --losers_;
}

bool LockHolders::lost(FileHandle via) const {
  if (losers_ == 0) return false;
  auto keys = byHandle_.find(via);
  if (keys == byHandle_.end()) return false;
  for (auto& key : keys->second) {
    if (!holders_.at(key)->lost.empty()) return true;
  }
  return false;
}

uint64_t LockHolders::eraOf(FileHandle via) const {
  auto keys = byHandle_.find(via);
  if (keys == byHandle_.end()) return 0;
  for (auto& key : keys->second) {
    if (!holders_.at(key)->held.empty()) return session_.era();
  }
  return 0;
}

LockHolders::Call LockHolders::beginCall(FileHandle via) {
  Call call;
  if (auto keys = byHandle_.find(via); keys != byHandle_.end()) {
    for (auto& key : keys->second)
      call.holders_.emplace_back(kj::addRef(*holders_.at(key)))->calls += 1;
  }
  return call;
}

LockHolders::Call::~Call() noexcept(false) {
  for (auto& holder : holders_) {
    if (--holder->calls == 0) holder->moved.wake();
  }
}

std::vector<FileLock> LockHolders::claims() const {
  std::vector<FileLock> all;
  for (auto& [key, holder] : holders_) holder->addHeld(all);
  return all;
}

std::vector<InodeId> LockHolders::lostBy(uint32_t pid) const {
  std::vector<InodeId> inos;
  if (losers_ == 0) return inos;
  for (auto& [key, holder] : holders_) {
    for (auto& range : holder->lost.all()) {
      if (pid == 0 || range.pid == 0 || range.pid == pid) inos.push_back(key.ino);
    }
  }
  return inos;
}

std::map<InodeId, LockSpan> LockHolders::heldBetween(uint64_t fromMs, uint64_t toMs) const {
  std::map<InodeId, LockSpan> all;
  auto add = [&all](InodeId ino, LockSpan bytes) {
    auto& span = all.try_emplace(ino, bytes).first->second;
    span = span.with(bytes);
  };
  for (auto& [key, holder] : holders_) {
    if (holder->sinceMs.orDefault(UINT64_MAX) <= toMs) add(key.ino, holder->bytes);
  }
  for (auto& [ino, period] : released_) {
    if (period.fromMs <= toMs && fromMs <= period.toMs) add(ino, period.bytes);
  }
  return all;
}

void LockHolders::forgetReleasedBefore(uint64_t ms) {
  std::erase_if(released_, [this, ms](auto& one) {
    if (one.second.toMs >= ms) return false;
    recorder_.erase(RecordKind::UNLOCKED_FILE, one.first.value);
    return true;
  });
}

void LockHolders::sessionEnded() {
  forgetReleasedBefore(UINT64_MAX);
  for (auto& [key, holder] : holders_) {
    holder->sinceMs = nullptr;
    if (holder->held.empty()) continue;
    loseAll(*holder);
    lower(*holder, LockSpan(), LockKind::NONE);
  }
}

bool LockHolders::hasAny(InodeId ino) const {
  auto first = holders_.lower_bound({ino, LockSpace(), 0});
  return first != holders_.end() && first->first.ino == ino;
}

std::vector<const LockHolders::Holder*> LockHolders::posixHolders(InodeId ino) const {
  std::vector<const Holder*> all;
  auto one = holders_.lower_bound({ino, LockSpace::POSIX, 0});
  for (; one != holders_.end() && one->first.ino == ino && one->first.space == LockSpace::POSIX;
       ++one) {
    all.push_back(one->second.get());
  }
  return all;
}

std::vector<FileLock> LockHolders::posixLocks(InodeId ino) const {
  std::vector<FileLock> all;
  for (auto* holder : posixHolders(ino)) holder->addHeld(all);
  return all;
}

FileLock LockHolders::blockerHere(const FileLock& lock) const {
  FileLock first;
  for (auto& held : posixLocks(lock.ino)) {
    bool blocks =
        held.owner != lock.owner && held.span.overlaps(lock.span) && conflict(held.kind, lock.kind);
    if (blocks && (first.kind == LockKind::NONE || held.span.start < first.span.start))
      first = held;
  }
  return first;
}

void LockHolders::record(Holder& holder) {
  if (!recorder_.isOn()) return;
  auto changed = std::exchange(holder.changed, std::nullopt).value_or(LockSpan{0, 0});
  auto count = holder.held.size() + holder.lost.size();
  if (count == 0 && holder.sinceMs != nullptr && !oplog_.empty())
    recorder_.putKey(RecordKind::UNLOCKED_FILE, holder.key.ino.value);

  // An owner with many ranges appends its changes, until those outweigh the ranges.
  constexpr size_t kRewrittenRangesMax = 16;
  auto& records = holder.records;
  if (count > kRewrittenRangesMax && holder.recordedCount < 3 * count) {
    records.push_back(nextRecord_++);
    putRecord(holder, changed);
    return;
  }
  // The last record comes to cover the whole file, so a crash may leave any of the earlier ones.
  holder.recordedCount = 0;
  if (count != 0 && records.empty()) records.push_back(nextRecord_++);
  if (count != 0 || records.size() > 1) putRecord(holder, LockSpan());
  auto kept = records.end() - (count == 0 ? 0 : 1);
  for (auto key : std::span(records.begin(), kept)) recorder_.erase(RecordKind::LOCK_OWNER, key);
  records.erase(records.begin(), kept);
}

void LockHolders::putRecord(Holder& holder, LockSpan span) {
  auto held = holder.held.in(span), lost = holder.lost.in(span), lowered = holder.lowered.all();
  bool isGivenUp = false;
  for (auto& op : holder.ops) {
    if (!op->mayCost(holder.held)) continue;
    std::ranges::copy(op->lowered.all(), std::back_inserter(lowered));
    isGivenUp = isGivenUp || op->givenUp();
  }
  holder.recordedCount += 1 + held.size() + lost.size() + lowered.size();
  auto saveRange = [&holder](auto lock, auto& range) { toWire(holder.lockOn(range), lock); };
  auto key = holder.records.back();
  recorder_.put<schema::ClientState::LockOwner>(RecordKind::LOCK_OWNER, key, [&](auto to) {
    toWire(holder.lockOn({.span = span}), to.initChanged());
    fillList(to.initHeld(held.size()), held, saveRange);
    fillList(to.initLost(lost.size()), lost, saveRange);
    fillList(to.initLowered(lowered.size()), lowered, saveRange);
    to.setIsGivenUp(isGivenUp);
    fillNumbers(to.initHandles(holder.via.size()), holder.via);
  });
}

std::vector<LockHolders::Operation*> LockHolders::downgrades() {
  std::vector<Operation*> all;
  for (auto& [key, holder] : holders_) {
    for (auto& op : holder->ops) {
      if (holder->mayDowngrade(*op) && !op->suspended) all.push_back(op.get());
    }
  }
  return all;
}

std::optional<size_t> LockHolders::repeatableWaits() const {
  size_t waits = 0;
  for (auto& [key, holder] : holders_) {
    for (auto& op : holder->ops) {
      if (!op->wait || op->givenUp() || op->lost) return std::nullopt;
      if (holder->mayDowngrade(*op) && !op->suspended) return std::nullopt;
      ++waits;
    }
  }
  return waits;
}

void LockHolders::save(schema::ClientState::Builder to) const {
  fillList(to.initLockOwners(holders_.size()), holders_, [](auto saved, auto& entry) {
    const Holder& holder = *entry.second;
    auto saveRange = [&holder](auto lock, auto& range) { toWire(holder.lockOn(range), lock); };
    auto held = holder.held.all(), lost = holder.lost.all();
    fillList(saved.initHeld(held.size()), held, saveRange);
    fillList(saved.initLost(lost.size()), lost, saveRange);
    fillNumbers(saved.initHandles(holder.via.size()), holder.via);
  });
}

void LockHolders::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getLockOwners()) {
    kj::Own<Holder> holder;
    auto read = [&](schema::FileLock::Reader wire) {
      auto lock = fromWire(wire);
      KJ_REQUIRE(lock.ok(), "a saved lock is malformed");
      holder = holderOf({lock->ino, lock->space, lock->owner});
      return *lock;
    };
    for (auto wire : saved.getHeld()) {
      auto lock = read(wire);
      hold(*holder, lock);
    }
    for (auto wire : saved.getLost()) {
      auto lock = read(wire);
      holder->lost.set(lock.span, lock.kind, lock.pid);
      holder->noteChanged(lock.span);
      holder->pid = lock.pid;
    }
    for (auto wire : saved.getLowered()) {
      auto lock = read(wire);
      holder->lowered.set(lock.span, lock.kind, lock.pid);
    }
    if (holder.get() == nullptr) continue;  // it only waits
    if (!holder->lost.empty()) ++losers_;
    for (auto handle : saved.getHandles()) noteVia(*holder, handle);
    record(*holder);
  }
}

}  // namespace dfs
