#include "nameserver/session/leases/lease_table.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kPresumed = 0;  // in place of the sequence

}  // namespace

LeaseTable::LeaseTable(Env& env, RecallSender& sender, uint64_t firstSequence)
    : env_(env), sender_(sender), nextSequence_(firstSequence) {}

LeaseTable::Waiter::Waiter(LeaseTable& waiterTable, InodeId waiterIno, SessionId waiterSession,
                           Kind waiterKind, kj::PromiseFulfiller<kj::Own<Hold>>& waiterDone)
    : table(waiterTable),
      ino(waiterIno),
      session(waiterSession),
      kind(waiterKind),
      done(waiterDone) {}

LeaseTable::Waiter::~Waiter() noexcept(false) {
  if (!queued) return;
  auto entry = table.find(ino);
  KJ_ASSERT(entry != nullptr, "somebody waits at an inode that is not kept", ino);
  auto& queue = entry->waiters;
  queue.remove(this);
  if (queue.empty()) {
    entry->recall.sinceMs = 0;
    table.recalled_.erase(ino);
  }
  table.pump(ino);
}

class LeaseTable::WaiterAdapter {
  // What a waiting promise owns: dropping the promise leaves the queue.
 public:
  WaiterAdapter(kj::PromiseFulfiller<kj::Own<Hold>>& done, LeaseTable& table, InodeId ino,
                SessionId session, Kind kind, bool evenIfStuck)
      : waiter_(table, ino, session, kind, done) {
    waiter_.evenIfStuck = evenIfStuck;
    table.entries_[ino].waiters.push_back(&waiter_);
    table.pump(ino);
  }

 private:
  Waiter waiter_;
};

kj::Promise<kj::Own<LeaseTable::Hold>> LeaseTable::use(InodeId ino, SessionId session) {
  return enqueue(ino, session, Kind::USE);
}

kj::Promise<kj::Own<LeaseTable::Hold>> LeaseTable::useEvenIfStuck(InodeId ino, SessionId session) {
  auto place = wantedEvenIfStuck_.insert(ino);
  return enqueue(ino, session, Kind::USE, true).attach(kj::defer([this, place]() {
    wantedEvenIfStuck_.erase(place);
  }));
}

bool LeaseTable::maySuspend(InodeId ino, SessionId session) const {
  auto entry = entries_.find(ino);
  return entry != entries_.end() && entry->second.holder == session &&
         wantedEvenIfStuck_.contains(ino);
}

kj::Promise<kj::Own<LeaseTable::Hold>> LeaseTable::toGrant(InodeId ino, SessionId session) {
  return enqueue(ino, session, Kind::GRANT);
}

kj::Promise<kj::Own<LeaseTable::Hold>> LeaseTable::enqueue(InodeId ino, SessionId session,
                                                           Kind kind, bool evenIfStuck) {
  contention_.used(ino, session);
  auto& entry = entries_[ino];
  bool holds = session && entry.holder == session && kind == Kind::USE;
  if (holds || (entry.waiters.empty() && !blocked(entry, session, kind, evenIfStuck))) {
    if (kind == Kind::USE) {
      addUse(entry, session);
    } else {
      entry.granting = session;
    }
    return kj::heap<Hold>(*this, ino, session, kind);
  }
  return kj::newAdaptedPromise<kj::Own<Hold>, WaiterAdapter>(*this, ino, session, kind,
                                                             evenIfStuck);
}

void LeaseTable::addUse(Entry& entry, SessionId session) {
  if (entry.uses == 0) entry.user = session;
  if (entry.user != session) entry.user = SessionId();
  entry.uses += 1;
}

bool LeaseTable::blocked(const Entry& entry, SessionId session, Kind kind, bool evenIfStuck) {
  if (entry.reservedFor && entry.reservedFor != session && !evenIfStuck) return true;
  if (entry.holder && entry.holder != session) return true;
  if (kind == Kind::USE) return entry.granting && entry.granting != session;
  return entry.granting || entry.uses > 0;
}

void LeaseTable::admit(Entry& entry, Waiter& waiter) {
  waiter.queued = false;
  if (waiter.kind == Kind::USE) {
    addUse(entry, waiter.session);
  } else {
    entry.granting = waiter.session;
  }
  waiter.done.fulfill(kj::heap<Hold>(*this, waiter.ino, waiter.session, waiter.kind));
}

void LeaseTable::pump(InodeId ino) {
  auto found = entries_.find(ino);
  if (found == entries_.end()) return;
  auto& entry = found->second;
  while (!entry.waiters.empty()) {
    auto& first = *entry.waiters.front();
    if (blocked(entry, first.session, first.kind, first.evenIfStuck)) {
      if (entry.holder && entry.holder != first.session) wantRecall(ino, entry);
      break;
    }
    entry.waiters.pop_front();
    admit(entry, first);
  }
  if (entry.holder || entry.reservedFor) {
    // The holder's own requests need not wait behind those that wait for it.
    for (auto i = entry.waiters.begin(); i != entry.waiters.end();) {
      auto& waiter = **i;
      bool own = entry.holder ? waiter.session == entry.holder && waiter.kind == Kind::USE
                              : !blocked(entry, waiter.session, waiter.kind, waiter.evenIfStuck);
      if (!own) {
        ++i;
        continue;
      }
      i = entry.waiters.erase(i);
      admit(entry, waiter);
    }
  }
  if (!entry.holder && !entry.reservedFor && entry.uses == 0 && !entry.granting &&
      entry.waiters.empty()) {
    entries_.erase(found);
  }
}

void LeaseTable::drop(InodeId ino, SessionId session, Kind kind) {
  auto entry = find(ino);
  KJ_ASSERT(entry != nullptr, "an inode in use is not kept", ino);
  if (kind == Kind::USE) {
    KJ_ASSERT(entry->uses > 0, "more uses ended than began", ino);
    entry->uses -= 1;
  } else {
    entry->granting = SessionId();
  }
  pump(ino);
}

LeaseTable::Entry* LeaseTable::find(InodeId ino) {
  auto found = entries_.find(ino);
  return found == entries_.end() ? nullptr : &found->second;
}

LeaseTable::Entry* LeaseTable::heldExactly(InodeId ino, SessionId session, uint64_t sequence) {
  auto entry = find(ino);
  if (entry == nullptr || entry->holder != session || entry->sequence != sequence) return nullptr;
  return entry;
}

// --- holders ---

void LeaseTable::setHolder(InodeId ino, Entry& entry, SessionId session, uint64_t sequence) {
  if (!isSuspended(ino, session)) endSuspension(ino);
  entry.holder = session;
  entry.reservedFor = SessionId();
  entry.sequence = sequence;
  entry.acknowledged = false;
  entry.isOffer = false;
  entry.recall = Recall();
  held_[session].insert(ino);
  sender_.nowHolds(session, ino);
}

void LeaseTable::clearHolder(InodeId ino, Entry& entry) {
  sender_.leaseEnded(ino);
  auto& mine = held_[entry.holder];
  mine.erase(ino);
  if (mine.empty()) held_.erase(entry.holder);
  entry.holder = SessionId();
  entry.sequence = 0;
  entry.recall = Recall();
  recalled_.erase(ino);
}

uint64_t LeaseTable::grant(InodeId ino, SessionId session) {
  auto& entry = entries_[ino];
  KJ_REQUIRE(!entry.holder || entry.holder == session, "a second grant of one inode", ino);
  entry.isOffer = false;
  if (!entry.holder) {
    setHolder(ino, entry, session, nextSequence_++);
    pump(ino);
  }
  return entry.sequence;
}

uint64_t LeaseTable::reserve(uint32_t count) {
  auto first = nextSequence_;
  nextSequence_ += count;
  return first;
}

bool LeaseTable::take(InodeId ino, SessionId session, uint64_t sequence) {
  if (holder(ino) || !mayGrant(ino, session)) return false;
  auto& entry = entries_[ino];
  setHolder(ino, entry, session, sequence);
  entry.acknowledged = true;
  return true;
}

uint64_t LeaseTable::offer(InodeId ino, SessionId session) {
  auto& entry = entries_[ino];
  bool wanted = entry.holder || entry.reservedFor || entry.granting || !entry.waiters.empty();
  if (wanted || (entry.uses > 0 && entry.user != session) || !contention_.mayOffer(ino, session)) {
    pump(ino);  // it may be none of those that are kept
    return 0;
  }
  setHolder(ino, entry, session, nextSequence_++);
  entry.acknowledged = true;
  entry.isOffer = true;
  return entry.sequence;
}

bool LeaseTable::mayGrant(InodeId ino, SessionId session) {
  auto entry = find(ino);
  if (entry == nullptr) return true;
  if (entry->holder) return entry->holder == session && !entry->acknowledged;
  return entry->waiters.empty() && !blocked(*entry, session, Kind::GRANT);
}

bool LeaseTable::heldByOther(InodeId ino, SessionId session) {
  auto entry = find(ino);
  return entry != nullptr && blocked(*entry, session, Kind::USE);
}

bool LeaseTable::isWantedForGrant(InodeId ino) {
  auto* entry = find(ino);
  return entry != nullptr && !entry->waiters.empty() && entry->waiters.front()->kind == Kind::GRANT;
}

SessionId LeaseTable::holder(InodeId ino) {
  auto entry = find(ino);
  return entry == nullptr ? SessionId() : entry->holder;
}

bool LeaseTable::isOnlyOffered(InodeId ino) {
  auto entry = find(ino);
  return entry != nullptr && entry->holder && entry->isOffer;
}

uint64_t LeaseTable::sequence(InodeId ino) {
  auto entry = find(ino);
  return entry == nullptr ? 0 : entry->sequence;
}

void LeaseTable::acknowledged(InodeId ino, SessionId session, uint64_t sequence) {
  auto entry = heldExactly(ino, session, sequence);
  if (entry == nullptr) return;  // it has been recalled or released meanwhile
  entry->acknowledged = true;
  if (entry->recall.sinceMs != 0 && entry->recall.sentMs == 0) sendRecall(ino, *entry);
}

void LeaseTable::released(InodeId ino, SessionId session, uint64_t sequence, bool isSuspended) {
  auto entry = heldExactly(ino, session, sequence);
  if (entry == nullptr) return;  // below the latest grant (G1)
  if (entry->recall.sinceMs != 0) contention_.recalled(ino, session, now());
  clearHolder(ino, *entry);
  isSuspended ? suspend(ino, session) : endSuspension(ino);
  passToHeir(ino);
  pump(ino);
}

void LeaseTable::reserveFor(InodeId ino, SessionId session) {
  heirs_[ino] = session;
  if (holder(ino)) return;
  entries_[ino].reservedFor = SessionId();
  passToHeir(ino);
}

void LeaseTable::passToHeir(InodeId ino) {
  auto heir = heirs_.extract(ino);
  if (!heir) return;
  endSuspension(ino);
  suspend(ino, heir.mapped());
}

SessionId LeaseTable::holderOrReserver(InodeId ino) {
  auto* entry = find(ino);
  if (entry == nullptr) return {};
  return entry->holder ? entry->holder : entry->reservedFor;
}

void LeaseTable::suspend(InodeId ino, SessionId session) {
  auto& entry = entries_[ino];
  auto owner = entry.holder ? entry.holder : entry.reservedFor;
  if (owner && owner != session) return;
  if (!entry.holder) entry.reservedFor = session;
  if (suspended_.emplace(ino, session).second) sender_.suspensionChanged(ino, session, true);
}

void LeaseTable::endSuspension(InodeId ino) {
  if (auto ended = suspended_.extract(ino)) sender_.suspensionChanged(ino, ended.mapped(), false);
}

void LeaseTable::endReservation(InodeId ino, SessionId session) {
  if (!isReserved(ino, session)) return;
  find(ino)->reservedFor = SessionId();
  endSuspension(ino);
  pump(ino);
}

bool LeaseTable::isSuspended(InodeId ino, SessionId session) const {
  auto found = suspended_.find(ino);
  return found != suspended_.end() && found->second == session;
}

bool LeaseTable::isReserved(InodeId ino, SessionId session) {
  auto* entry = find(ino);
  return entry != nullptr && entry->reservedFor == session;
}

std::set<SessionId> LeaseTable::blockingReservers() {
  std::set<SessionId> sessions;
  for (auto [ino, session] : suspended_) {
    if (isReserved(ino, session) && !find(ino)->waiters.empty()) sessions.insert(session);
  }
  return sessions;
}

bool LeaseTable::claim(InodeId ino, SessionId session, uint64_t sequence, bool mayTake) {
  auto entry = find(ino);
  bool held = entry != nullptr && entry->holder;
  if (held && entry->holder == session) {
    if (entry->sequence == kPresumed) entry->sequence = sequence;
    return entry->sequence == sequence;
  }
  if (!mayTake || (held && (entry->sequence == kPresumed || entry->sequence > sequence)))
    return false;
  if (held) {
    sender_.sendRecall(entry->holder, ino, entry->sequence);
    clearHolder(ino, *entry);
  }
  setHolder(ino, entries_[ino], session, sequence);
  nextSequence_ = std::max(nextSequence_, sequence + 1);
  pump(ino);
  return true;
}

void LeaseTable::presume(InodeId ino, SessionId session) {
  setHolder(ino, entries_[ino], session, kPresumed);
}

void LeaseTable::endSession(SessionId session) {
  std::erase_if(heirs_, [session](auto& one) { return one.second == session; });
  for (auto next = suspended_.begin(); next != suspended_.end();) {
    auto [ino, owner] = *next++;
    if (owner == session) endReservation(ino, session);
  }
  for (auto ino : heldBy(session)) {
    auto entry = find(ino);
    KJ_ASSERT(entry != nullptr && entry->holder == session, "a lease without its inode", ino);
    clearHolder(ino, *entry);
    endSuspension(ino);
    passToHeir(ino);
    pump(ino);
  }
}

// --- recalls ---

void LeaseTable::wantRecall(InodeId ino, Entry& entry) {
  if (entry.recall.sinceMs == 0) {
    entry.recall.sinceMs = now();
    recalled_.insert(ino);
    if (entry.recall.sentMs != 0) entry.recall.lastSignMs = now();
  }
  if (entry.acknowledged && entry.recall.sentMs == 0) sendRecall(ino, entry);
}

void LeaseTable::sendRecall(InodeId ino, Entry& entry) {
  entry.recall.sentMs = now();
  entry.recall.lastSignMs = now();
  sender_.sendRecall(entry.holder, ino, entry.sequence);
}

void LeaseTable::sign(InodeId ino, SessionId session, uint64_t sequence, std::string waitsFor,
                      ChainId chain) {
  auto entry = heldExactly(ino, session, sequence);
  if (entry == nullptr) return;
  entry->recall.lastSignMs = now();
  entry->recall.waitsFor = kj::mv(waitsFor);
  entry->recall.waitsForChain = chain;
}

void LeaseTable::recallAnswered(InodeId ino, SessionId session, uint64_t sequence) {
  auto entry = heldExactly(ino, session, sequence);
  if (entry != nullptr) entry->recall.lastSignMs = now();
}

void LeaseTable::detached(SessionId session) {
  for (auto ino : heldBy(session)) {
    auto entry = find(ino);
    entry->acknowledged = false;
    entry->recall.sentMs = 0;
  }
}

void LeaseTable::attachedAgain(SessionId session) {
  for (auto ino : heldBy(session)) {
    auto entry = find(ino);
    entry->acknowledged = true;
    if (entry->recall.sinceMs != 0) sendRecall(ino, *entry);
  }
}

void LeaseTable::tick() {
  contention_.expire(now());
  for (auto ino : recalled_) {
    auto entry = find(ino);
    bool late = entry->recall.sentMs == 0 && now() - entry->recall.sinceMs > kSessionLeaseMs;
    if (late && entry->sequence != kPresumed) sendRecall(ino, *entry);
  }
}

std::vector<LeaseTable::RecallStatus> LeaseTable::recalls() {
  std::vector<RecallStatus> all;
  for (auto ino : recalled_) {
    auto& e = *find(ino);
    all.push_back({ino, e.holder, e.sequence, e.recall.sinceMs,
                   std::max(e.recall.sinceMs, e.recall.lastSignMs), e.recall.sentMs != 0,
                   e.recall.waitsFor, e.waiters.size(), e.recall.waitsForChain});
  }
  return all;
}

std::vector<InodeId> LeaseTable::heldBy(SessionId session) {
  auto found = held_.find(session);
  if (found == held_.end()) return {};
  return std::vector<InodeId>(found->second.begin(), found->second.end());
}

std::vector<InodeId> LeaseTable::allHeld(InodeId above, size_t inosMax) {
  std::vector<InodeId> all;
  for (auto i = entries_.upper_bound(above); i != entries_.end() && all.size() < inosMax; ++i) {
    if (i->second.holder) all.push_back(i->first);
  }
  return all;
}

size_t LeaseTable::heldCount(SessionId session) const {
  auto found = held_.find(session);
  return found == held_.end() ? 0 : found->second.size();
}

}  // namespace dfs
