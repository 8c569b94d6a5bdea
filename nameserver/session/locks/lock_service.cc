#include "nameserver/session/locks/lock_service.h"

#include "nameserver/session/locks/sqlite_wal.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kBreakWaitMs = kSessionPeriodMs + 2000;  // a dead holder is evicted first

bool sharesWholeFile(const FileLock& lock) {
  return lock.kind == LockKind::READ && lock.span == LockSpan();
}

}  // namespace

class LockService::Waiter {
  // One blocking call of lock(). Its ticket is known from the start, so no cancelLock() comes too
  // early. It leaves the table's queue when it is destroyed.
 public:
  Waiter(LockService& service, SessionId session, uint64_t ticket)
      : service_(service), key_(session, ticket) {
    service_.waitersByTicket_[key_] = this;
  }
  ~Waiter() noexcept(false) {
    auto& byTicket = service_.waitersByTicket_;
    auto found = byTicket.find(key_);
    if (found != byTicket.end() && found->second == this) byTicket.erase(found);
    leave();
  }
  KJ_DISALLOW_COPY(Waiter);

  kj::Promise<Errno> waitAs(uint64_t number) {
    number_ = number;
    service_.waitersByNumber_[number] = this;
    return kj::mv(result_.promise);
  }
  void cancel() {
    cancelled_ = true;
    leave();
    wake(Errno::INTR);
  }
  void wake(Errno err) { result_.fulfiller->fulfill(kj::mv(err)); }  // the first call counts
  bool cancelled() const { return cancelled_; }

 private:
  void leave() {
    auto number = std::exchange(number_, 0);
    if (number == 0) return;
    service_.waitersByNumber_.erase(number);
    service_.table_.giveUp(number);
    service_.wakeWaiters();
  }

  LockService& service_;
  const std::pair<SessionId, uint64_t> key_;
  uint64_t number_ = 0;  // 0: not queued in the table
  bool cancelled_ = false;
  kj::PromiseFulfillerPair<Errno> result_ = kj::newPromiseAndFulfiller<Errno>();
};

LockService::LockService(Clock& clock, Queries& queries, Replicator& replicator,
                         SessionTable& sessions, GracePeriod& grace, Holders& holders,
                         OrphanPins& pins)
    : clock_(clock),
      queries_(queries),
      replicator_(replicator),
      sessions_(sessions),
      grace_(grace),
      holders_(holders),
      pins_(pins) {
  sessions.observe(*this);
  holders.addSource(*this);
  for (auto& holder : holders.inherited()) {
    // Old metadata may have marks on inode 0. Nobody holds them, so Holders removes them.
    if (holder.lock && holder.ino) presumed_[holder.session].insert(holder.ino);
  }
}

Task<Errno> LockService::lock(CallOrigin caller, Rpc::LockParams::Reader params,
                              Rpc::LockResults::Builder results) {
  auto asked = fromWire(params.getLock());
  if (!asked.ok()) co_return asked.err();
  auto lock = *asked;
  auto id = caller.session;
  bool takes = lock.kind != LockKind::NONE;
  kj::Own<Waiter> waiter;
  if (params.getWait()) waiter = kj::heap<Waiter>(*this, id, params.getTicket());

  co_await grace_.admit(caller);
  for (auto ms = yieldMs(id, lock); ms != 0; ms = yieldMs(id, lock)) {
    co_await atMost(ms, pollers_.yieldEnded());
    sessions_.current(caller);
  }
  if (takes && grace_.awaitedCount() != 0) co_await awaitReclaims(lock.ino);
  while (isDelegatedToOther(id, lock)) co_await recallDelegation(lock.ino);
  if (params.getWait() && waiter->cancelled()) co_return Errno::INTR;
  if (takes && !exists(caller, lock.ino)) co_return Errno::STALE;
  auto walUsers = otherWalUsers(queries_, table_, id, lock);
  if (!walUsers.empty()) {
    evictUnresponsive(walUsers);
    co_await replicator_.confirm();
    co_return Errno::AGAIN;
  }

  auto answer = table_.ask(id, lock, params.getWait(), now());
  wakeWaiters();
  auto err = answer.err;
  if (answer.wait != 0) {
    err = co_await waiter->waitAs(answer.wait);
  } else if (err == Errno::AGAIN) {
    auto blockers = table_.inTheWay(id, lock);
    evictUnresponsive(blockers);
    pollers_.refused(lock.ino, id, blockers, now());
  }
  if (!takes) {
    if (!table_.holds(id, lock.ino)) pollers_.unlocked(lock.ino, id);
    co_return err;
  }
  if (err == Errno::OK) noteGranted(id, lock);
  co_await replicator_.confirm();
  sessions_.current(caller);
  co_return err;
}

Task<Errno> LockService::testLock(CallOrigin caller, Rpc::TestLockParams::Reader params,
                                  Rpc::TestLockResults::Builder results) {
  auto asked = fromWire(params.getLock());
  if (!asked.ok()) co_return asked.err();
  auto lock = *asked;
  co_await grace_.admit(caller);
  if (grace_.awaitedCount() != 0) co_await awaitReclaims(lock.ino);
  co_await replicator_.confirm();
  while (isDelegatedToOther(caller.session, lock)) {
    co_await recallDelegation(lock.ino);
    co_await replicator_.confirm();
  }
  auto& session = sessions_.current(caller);
  auto to = results.initBlocker();
  KJ_IF_MAYBE(blocker, table_.blocker(caller.session, lock)) {
    auto theirs = blocker->lock;
    auto holder = sessions_.find(blocker->session);
    results.setPid(theirs.pid);
    if (holder != nullptr) results.setHost(holder->host.c_str());
    // A PID means nothing on another machine.
    if (holder == nullptr || holder->host != session.host) theirs.pid = 0;
    toWire(theirs, to);
    evictUnresponsive(table_.inTheWay(caller.session, lock));
  }
  co_return Errno::OK;
}

Errno LockService::cancelLock(CallOrigin caller, Rpc::CancelLockParams::Reader params,
                              Rpc::CancelLockResults::Builder results) {
  auto found = waitersByTicket_.find({caller.session, params.getTicket()});
  if (found != waitersByTicket_.end()) found->second->cancel();  // otherwise it has been answered
  return Errno::OK;
}

uint64_t LockService::yieldMs(SessionId id, const FileLock& lock) {
  if (lock.kind == LockKind::NONE || table_.holds(id, lock.ino)) return 0;
  return pollers_.yieldMs(lock.ino, id, now());
}

bool LockService::exists(CallOrigin caller, InodeId ino) {
  return !pins_.isStaleFor(caller, ino) && queries_.getattr(ino).ok();
}

void LockService::noteGranted(SessionId id, const FileLock& lock) {
  if (lock.kind == LockKind::WRITE) pollers_.served(lock.ino, id);
  lockers_.note(lock.ino, id, sharesWholeFile(lock));
  holders_.note({lock.ino, id, true});
}

void LockService::wakeWaiters() {
  finishBreaks();
  for (auto& decided : table_.takeDecided()) {
    auto found = waitersByNumber_.find(decided.wait);
    if (found != waitersByNumber_.end()) found->second->wake(decided.err);
  }
}

kj::Promise<void> LockService::atMost(uint64_t ms, kj::Promise<void> wait) {
  return wait.exclusiveJoin(clock_.sleep(ms));
}

// --- delegations (G13) ---

Task<Errno> LockService::delegateLocks(CallOrigin caller, Rpc::DelegateLocksParams::Reader params,
                                       Rpc::DelegateLocksResults::Builder results) {
  InodeId ino(params.getIno());
  co_await grace_.admit(caller);
  // The returned locks must fit, however often this is repeated.
  bool hasRoom = table_.locksOf(caller.session) < kLocksPerSessionMax / 2;
  bool isFree = grace_.awaitedCount() == 0 && table_.isSoleUser(caller.session, ino) &&
                std::ranges::none_of(breaks_, [ino](auto& one) { return one.holder.ino == ino; });
  if (!exists(caller, ino) || !hasRoom || !isFree || !delegates_.add(ino, caller.session))
    co_return Errno::AGAIN;
  lockers_.note(ino, caller.session);
  holders_.note({ino, caller.session, true});
  co_await replicator_.confirm();
  sessions_.current(caller);
  co_return Errno::OK;
}

Errno LockService::returnLocks(CallOrigin caller, Rpc::ReturnLocksParams::Reader params,
                               Rpc::ReturnLocksResults::Builder results) {
  InodeId ino(params.getIno());
  auto list = params.getLocks();
  if (list.size() > 2 * kDelegatedLocksMax) return Errno::INVAL;
  std::vector<FileLock> held;
  for (auto one : list) {
    auto lock = fromWire(one);
    if (!lock.ok()) return Errno::INVAL;
    held.push_back(*lock);
  }
  if (delegates_.of(ino) == caller.session) {
    table_.replace(caller.session, ino, held, now());
    delegates_.remove(ino);
  }
  return Errno::OK;
}

bool LockService::isDelegatedToOther(SessionId id, const FileLock& lock) {
  auto delegate = delegates_.of(lock.ino);
  return delegate && delegate != id && lock.space == LockSpace::POSIX &&
         lock.kind != LockKind::NONE;
}

void LockService::sendRecall(InodeId ino) {
  auto callback = sessions_.callbackOf(delegates_.of(ino));
  if (callback == nullptr) return;  // its reclaim will return the locks
  auto request = callback->recallLocksRequest();
  request.setIno(ino.value);
  sessions_.sendHint(request.send().ignoreResult());
}

Task<void> LockService::recallDelegation(InodeId ino) {
  sendRecall(ino);
  for (auto delegate = delegates_.of(ino); delegates_.of(ino) == delegate;) {
    delegates_.wanted(ino, now());
    evictUnresponsive({delegate});
    co_await atMost(kBeatMs, delegates_.removed());
  }
}

Task<void> LockService::recallDelegations() {
  auto files = delegates_.files();
  for (auto ino : files) sendRecall(ino);
  auto untilMs = now() + kRecallSignMs;
  for (auto ino : files) {
    while (delegates_.of(ino) && now() < untilMs) co_await atMost(kBeatMs, delegates_.removed());
  }
}

// --- breaking (G16) ---

Task<Outcome<LockService::Broken>> LockService::breakLocks(SessionId id, FileLock holder,
                                                           bool force) {
  co_await awaitReclaims(holder.ino);
  while (delegates_.of(holder.ino) == id && id) co_await recallDelegation(holder.ino);
  auto* ranges = table_.rangesOf(id, holder);
  auto isNamed = [&holder](auto& range) { return range.pid == holder.pid; };
  if (ranges == nullptr || std::ranges::none_of(ranges->all(), isNamed)) co_return Errno::CHANGED;

  auto pending = breaks_.insert(breaks_.end(), Break{id, holder});
  KJ_DEFER(breaks_.erase(pending));
  for (auto untilMs = now() + kBreakWaitMs; !pending->result;) {
    evictUnresponsive({pending->session});
    bool isHopeless = now() > untilMs;
    if (isHopeless && force) sessions_.evict(pending->session, "an administrator breaks its lock");
    if (!sessions_.find(pending->session)->ending) {
      if (isHopeless) co_return Errno::TIMED_OUT;
      sendBreak(*pending);
    }
    co_await atMost(kBeatMs, pending->changed.next());
  }
  co_return Broken(*pending->result);
}

void LockService::sendBreak(Break& pending) {
  // Repeatedly: it may overtake the grant, or be lost with a connection.
  auto callback = sessions_.callbackOf(pending.session);
  auto* ranges = table_.rangesOf(pending.session, pending.holder);
  if (callback == nullptr || ranges == nullptr || std::exchange(pending.isAsking, true)) return;
  pending.holder.pid = ranges->all().front().pid;  // processes can share an owner
  auto request = callback->breakLocksRequest();
  toWire(pending.holder, request.initHolder());
  auto answered = [&pending](kj::Maybe<kj::Exception>&&) { pending.isAsking = false; };
  pending.asked =
      attempt(request.send().ignoreResult()).then(kj::mv(answered)).eagerlyEvaluate(nullptr);
}

void LockService::finishBreaks() {
  for (auto& pending : breaks_) {
    if (pending.result || table_.rangesOf(pending.session, pending.holder) != nullptr) continue;
    pending.result =
        sessions_.find(pending.session)->ending ? Broken::WITH_SESSION : Broken::BY_CLIENT;
    pending.changed.wake();
  }
}

// --- failover ---

bool LockService::holds(const Holder& holder) {
  if (!holder.lock) return false;
  auto presumed = presumed_.find(holder.session);
  return (presumed != presumed_.end() && presumed->second.contains(holder.ino)) ||
         delegates_.of(holder.ino) == holder.session || table_.holds(holder.session, holder.ino);
}

void LockService::listHolders(std::vector<Holder>& all) {
  for (auto& one : table_.list(InodeId(), SIZE_MAX)) {
    if (!one.waiting) all.push_back({one.lock.ino, one.session, true});
  }
  for (auto ino : delegates_.files()) all.push_back({ino, delegates_.of(ino), true});
}

Task<void> LockService::awaitReclaims(InodeId ino) {
  // SQLite's lock on a -shm file also governs its database (V11), but its holder has locked both.
  for (;;) {
    auto found = std::find_if(presumed_.begin(), presumed_.end(),
                              [ino](auto& one) { return one.second.contains(ino); });
    if (found == presumed_.end()) co_return;
    co_await grace_.blockOn(found->first);
  }
}

bool LockService::reclaim(SessionId id, const std::vector<FileLock>& locks,
                          const std::vector<SessionId>& predecessors) {
  bool first = false;
  auto takeFrom = [&](SessionId holder) {
    for (auto ino : delegates_.files(holder)) {
      table_.replace(id, ino, locks, now());
      delegates_.remove(ino);
    }
    first |= grace_.awaits(holder);
  };
  for (auto predecessor : predecessors) {
    table_.transfer(predecessor, id);
    for (auto& pending : breaks_) {
      if (pending.session == predecessor) pending.session = id;
    }
  }
  for (auto predecessor : predecessors) takeFrom(predecessor);
  takeFrom(id);
  bool held = table_.claim(id, locks, first, now());
  if (held && (first || !predecessors.empty())) {
    presumed_.erase(id);
    for (auto& one : locks) {
      lockers_.note(one.ino, id, sharesWholeFile(one));
      if (!predecessors.empty()) holders_.note({one.ino, id, true});
    }
  }
  wakeWaiters();
  return held;
}

// --- eviction ---

void LockService::tick() {
  table_.tick(now());
  delegates_.tick(now());
  pollers_.tick(now());
  wakeWaiters();
  for (auto& [id, session] : sessions_.all()) {
    if (!session.ending && sessions_.isUnresponsive(session) && table_.waitedFor(id))
      evictUnresponsive({id});
  }
}

void LockService::evictUnresponsive(const std::vector<SessionId>& blockers) {
  for (auto id : blockers)
    sessions_.evictIfUnresponsive(id, "unresponsive; other clients need its locks");
}

void LockService::sessionFenced(SessionId id, bool) {
  presumed_.erase(id);
  table_.endSession(id);
  for (auto ino : delegates_.files(id)) delegates_.remove(ino);
  wakeWaiters();
}

}  // namespace dfs
