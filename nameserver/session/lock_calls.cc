// The calls about file locks, and what the end of their holders has to do with them.
//
// A lock is given by the table at once, and told when the leader has confirmed that it leads (S4). If
// the caller has gone by then it stays in the table: what the client does not claim at its next attach
// is taken back.

#include "nameserver/session/locks/sqlite_wal.h"
#include "nameserver/session/session_server.h"

namespace dfs {

class Sessions::LockWait {
  // One call of lock() that may wait. Known by its ticket from the start, so that no cancelLock() comes
  // too early; going, it leaves the queue.
 public:
  LockWait(Sessions& sessions, SessionId session, uint64_t ticket)
      : sessions_(sessions), key_(session, ticket) {
    sessions_.lockTickets_[key_] = this;
  }
  ~LockWait() noexcept(false) {
    auto mine = sessions_.lockTickets_.find(key_);
    if (mine != sessions_.lockTickets_.end() && mine->second == this) {
      sessions_.lockTickets_.erase(mine);
    }
    leave();
  }
  KJ_DISALLOW_COPY(LockWait);

  void enter(uint64_t number) {
    number_ = number;
    sessions_.lockWaits_[number] = this;
  }
  void cancel() {
    cancelled_ = true;
    leave();
    decide(Errno::INTR);  // of no effect if it has been decided
  }
  void decide(Errno err) { pair_.fulfiller->fulfill(kj::mv(err)); }
  bool cancelled() const { return cancelled_; }
  kj::Promise<Errno> decided() { return kj::mv(pair_.promise); }

 private:
  void leave() {
    auto number = std::exchange(number_, 0);
    if (number == 0) return;
    sessions_.lockWaits_.erase(number);
    sessions_.locks_.giveUp(number);
    sessions_.tellLocks();
  }

  Sessions& sessions_;
  const std::pair<SessionId, uint64_t> key_;
  uint64_t number_ = 0;  // in the table; 0: it does not wait there
  bool cancelled_ = false;
  kj::PromiseFulfillerPair<Errno> pair_ = kj::newPromiseAndFulfiller<Errno>();
};

void Sessions::tellLocks() {
  for (auto& decided : locks_.takeDecided()) {
    auto found = lockWaits_.find(decided.wait);
    if (found != lockWaits_.end()) found->second->decide(decided.err);
  }
}

Task<void> Sessions::lock(CallOrigin caller,
                          Ctx<schema::Session::LockParams, schema::Session::LockResults> context) {
  auto params = context.getParams();
  auto results = context.getResults();
  auto asked = fromWire(params.getLock());
  if (!asked.ok()) {
    results.setErr(asked.err());
    co_return;
  }
  auto lock = *asked;
  kj::Maybe<kj::Own<LockWait>> waiting;
  if (params.getWait()) {
    waiting = kj::heap<LockWait>(*this, caller.session, params.getTicket());
  }
  co_await admitted(caller);
  bool takes = lock.kind != LockKind::NONE;
  while (takes && !locks_.holds(caller.session, lock.ino)) {
    auto ms = pollers_.yieldMs(lock.ino, caller.session, now());
    if (ms == 0) break;
    co_await pollers_.yieldEnded().exclusiveJoin(
        env_.clock.timer().afterDelay(ms * kj::MILLISECONDS));
    current(caller);
  }
  if (!unclaimed_.empty() && takes) co_await locksKnown(lock);
  while (isDelegatedToOther(caller.session, lock)) co_await locksReturned(lock.ino);
  KJ_IF_MAYBE(wait, waiting) {
    if ((*wait)->cancelled()) {
      results.setErr(Errno::INTR);
      co_return;
    }
  }
  if (takes && (deniedTo(caller, lock.ino) || !queries_.getattr(lock.ino).ok())) {
    results.setErr(Errno::STALE);
    co_return;
  }
  auto walUsers = otherWalUsers(queries_, locks_, caller.session, lock);
  if (!walUsers.empty()) {
    for (auto id : walUsers) endIfSilent(id);
    co_await replicator_.confirm();
    results.setErr(Errno::AGAIN);
    co_return;
  }
  auto answer = locks_.ask(caller.session, lock, params.getWait(), now());
  tellLocks();
  auto err = answer.err;
  if (answer.wait != 0) {
    auto& wait = *KJ_ASSERT_NONNULL(waiting);
    wait.enter(answer.wait);
    err = co_await wait.decided();
  } else if (err == Errno::AGAIN) {
    // S2: this is a request that conflicts with what they hold.
    auto holders = locks_.inTheWay(caller.session, lock);
    for (auto id : holders) endIfSilent(id);
    pollers_.refused(lock.ino, caller.session, holders, now());
  }
  if (!takes && !locks_.holds(caller.session, lock.ino))
    pollers_.unlocked(lock.ino, caller.session);
  if (takes && err == Errno::OK) {
    if (lock.kind == LockKind::WRITE) pollers_.served(lock.ino, caller.session);
    lockers_.note(lock.ino, caller.session, lock.kind == LockKind::READ && lock.span == LockSpan());
    holders_.note({lock.ino, caller.session, true});
  }
  if (takes) {
    co_await replicator_.confirm();
    current(caller);
  }
  results.setErr(err);
}

Task<void> Sessions::testLock(
    CallOrigin caller,
    Ctx<schema::Session::TestLockParams, schema::Session::TestLockResults> context) {
  auto results = context.getResults();
  auto asked = fromWire(context.getParams().getLock());
  if (!asked.ok()) {
    results.setErr(asked.err());
    co_return;
  }
  auto lock = *asked;
  co_await admitted(caller);
  if (!unclaimed_.empty()) co_await locksKnown(lock);
  co_await replicator_.confirm();
  while (isDelegatedToOther(caller.session, lock)) {
    co_await locksReturned(lock.ino);
    co_await replicator_.confirm();
  }
  auto& live = current(caller);
  results.setErr(Errno::OK);
  auto to = results.initBlocker();
  KJ_IF_MAYBE(blocker, locks_.blocker(caller.session, lock)) {
    auto theirs = blocker->lock;
    auto holder = find(blocker->session);
    // A process of another machine has no number here.
    if (holder == nullptr || holder->host != live.host) theirs.pid = 0;
    toWire(theirs, to);
    for (auto id : locks_.inTheWay(caller.session, lock)) endIfSilent(id);
  }
}

Task<void> Sessions::cancelLock(
    CallOrigin caller,
    Ctx<schema::Session::CancelLockParams, schema::Session::CancelLockResults> context) {
  auto found = lockTickets_.find({caller.session, context.getParams().getTicket()});
  context.getResults().setErr(Errno::OK);
  if (found == lockTickets_.end()) co_return;  // it has been answered, or soon will be
  found->second->cancel();
}

// --- delegations (G13) ---

Task<void> Sessions::delegateLocks(
    CallOrigin caller,
    Ctx<schema::Session::DelegateLocksParams, schema::Session::DelegateLocksResults> context) {
  InodeId ino(context.getParams().getIno());
  co_await admitted(caller);
  // What comes back must fit, however often it is repeated.
  bool hasRoom = locks_.locksOf(caller.session) < kLocksPerSessionMax / 2;
  bool isFree = unclaimed_.empty() && locks_.isSoleUser(caller.session, ino);
  bool exists = !deniedTo(caller, ino) && queries_.getattr(ino).ok();
  if (!hasRoom || !isFree || !exists || !delegates_.add(ino, caller.session)) {
    context.getResults().setErr(Errno::AGAIN);
    co_return;
  }
  lockers_.note(ino, caller.session);
  holders_.note({ino, caller.session, true});
  co_await replicator_.confirm();
  current(caller);
  context.getResults().setErr(Errno::OK);
}

Task<void> Sessions::returnLocks(
    CallOrigin caller,
    Ctx<schema::Session::ReturnLocksParams, schema::Session::ReturnLocksResults> context) {
  InodeId ino(context.getParams().getIno());
  auto list = context.getParams().getLocks();
  context.getResults().setErr(Errno::INVAL);
  if (list.size() > 2 * kDelegatedLocksMax) co_return;
  std::vector<FileLock> held;
  for (auto one : list) {
    auto lock = fromWire(one);
    if (!lock.ok()) co_return;
    held.push_back(*lock);
  }
  context.getResults().setErr(Errno::OK);
  if (delegates_.of(ino) != caller.session) co_return;
  locks_.replace(caller.session, ino, held, now());
  delegates_.remove(ino);
}

bool Sessions::isDelegatedToOther(SessionId session, const FileLock& lock) {
  auto delegate = delegates_.of(lock.ino);
  return delegate && delegate != session && lock.space == LockSpace::POSIX &&
         lock.kind != LockKind::NONE;
}

void Sessions::recallLocks(InodeId ino) {
  // One that is not connected returns them with its claims.
  KJ_IF_MAYBE(callback, find(delegates_.of(ino))->callback) {
    auto request = callback->recallLocksRequest();
    request.setIno(ino.value);
    tasks_.add(request.send().ignoreResult().catch_([](kj::Exception&&) {}));
  }
}

Task<void> Sessions::locksReturned(InodeId ino) {
  recallLocks(ino);
  for (auto delegate = delegates_.of(ino); delegates_.of(ino) == delegate;) {
    delegates_.wanted(ino, now());
    endIfSilent(delegate);
    auto later = env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS);
    co_await delegates_.removed().exclusiveJoin(kj::mv(later));
  }
}

Task<void> Sessions::settleLocks() {
  auto files = delegates_.files();
  for (auto ino : files) recallLocks(ino);
  auto until = now() + kRecallSignMs;
  for (auto ino : files) {
    while (delegates_.of(ino) && now() < until) {
      co_await delegates_.removed().exclusiveJoin(
          env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS));
    }
  }
}

// --- claims and ends ---

Task<void> Sessions::locksKnown(FileLock lock) {
  // SQLite's lock on a -shm file decides about its database too, but whoever has that one has a lock on the database as well.
  for (;;) {
    auto mayHave = [&](SessionId id) { return find(id)->mayHaveLocked.contains(lock.ino); };
    auto found = std::find_if(unclaimed_.begin(), unclaimed_.end(), mayHave);
    if (found == unclaimed_.end()) co_return;
    CallCount waits(*this, *found, &Live::lockWaiters);
    co_await claimsChanged_.next();
  }
}

bool Sessions::addClaims(Live& live, capnp::List<schema::FileLock>::Reader claims) {
  if (live.claimingLocks.size() + claims.size() > 2 * kLocksPerSessionMax) return false;
  auto confinement = confinementOf(live.id);
  for (auto claim : claims) {
    auto lock = fromWire(claim);
    if (!lock.ok()) return false;
    if (confinement && confinement->lock(*lock) != Errno::OK) continue;
    live.claimingLocks.push_back(*lock);
  }
  return true;
}

bool Sessions::takeClaims(Live& live) {
  auto claims = kj::mv(live.claimingLocks);
  live.claimingLocks.clear();
  for (auto ino : delegates_.files(live.id)) {
    locks_.replace(live.id, ino, claims, now());
    delegates_.remove(ino);
  }
  bool first = unclaimed_.contains(live.id);
  bool good = locks_.claim(live.id, claims, first, now());
  if (good && first) {
    for (auto& lock : claims)
      lockers_.note(lock.ino, live.id, lock.kind == LockKind::READ && lock.span == LockSpan());
  }
  tellLocks();
  return good;
}

void Sessions::endIfSilent(SessionId id) {
  auto live = find(id);
  if (live == nullptr || live->ending || !silent(*live)) return;
  beginEnd(id, false, "silent, and others want to lock what it has locked");
}

void Sessions::endSilentLockers() {
  for (auto& [id, live] : live_) {
    if (!live->ending && silent(*live) && locks_.waitedFor(id)) endIfSilent(id);
  }
}

// --- for people ---

std::vector<LockReport> Sessions::locks(InodeId above, size_t locksMax) {
  std::vector<LockReport> all;
  InodeId last;
  std::string path;
  for (auto& lock : locks_.list(above, locksMax)) {
    if (lock.lock.ino != last) {
      last = lock.lock.ino;
      auto paths = queries_.paths(last);
      path = paths.ok() && !paths->empty() ? (*paths)[0] : "";
    }
    auto live = find(lock.session);
    all.push_back(
        {lock, path, live == nullptr ? "" : live->host, live == nullptr ? "" : live->what});
  }
  return all;
}

}  // namespace dfs
