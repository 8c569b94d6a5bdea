#include "fuse-client/file/locks.h"

#include "common/async/retry.h"

namespace dfs {
namespace {

constexpr uint64_t kFirstBackoffMs = 20;
constexpr uint64_t kLastBackoffMs = 1000;

}  // namespace

struct Locks::Operation : public kj::Refcounted {
  Operation(FileLock l, bool w, FileHandle v) : lock(l), wait(w), via(v) {}

  const FileLock lock;
  const bool wait;
  const FileHandle via;  // 0: a close
  bool told = false;     // the caller has an answer, or has gone
  bool interrupted = false;
  bool calledBack = false;
  bool lost = false;                       // what its owner held went with the session
  bool unknown = false;                    // what became of an earlier try
  std::vector<LockRanges::Range> lowered;  // what its owner held there before (POSIX)
  uint64_t ticket = 0;                     // not 0: it may wait at the name server
  Signal changed;                          // any of these
  kj::Maybe<kj::PromiseFulfiller<Errno>&> asker;
  kj::Promise<void> watch = nullptr;

  bool takes() const { return lock.kind != LockKind::NONE; }
  bool givenUp() const { return takes() && (told || interrupted); }
  void tell(Errno err) {
    if (std::exchange(told, true)) return;
    KJ_IF_MAYBE(a, asker) a->fulfill(kj::mv(err));
  }
};

struct Locks::Holder : public kj::Refcounted {
  explicit Holder(Key k) : key(k) {}
  const Key key;
  LockRanges held;  // as far as this mount may rely on it
  LockRanges lost;
  kj::Maybe<uint64_t> sinceMs;  // of its first lock in this session
  LockSpan bytes;               // covers all of its locks since
  uint32_t pid = 0;             // of its last lock
  std::set<FileHandle> via;
  std::list<kj::Own<Operation>> ops;  // in the order in which they have to take effect
  Signal moved;                       // ops has

  FileLock lockOn(const LockRanges::Range& range) const {
    return {key.ino, key.owner, key.space, range.kind, range.span, range.pid};
  }
  void addHeld(std::vector<FileLock>& to) const {
    for (auto& range : held.all()) to.push_back(lockOn(range));
  }
};

class Locks::Asker {
  // What the caller's promise owns.
 public:
  Asker(kj::PromiseFulfiller<Errno>& fulfiller, Locks& locks, kj::Own<Operation> op)
      : locks_(locks), op_(kj::mv(op)) {
    op_->asker = fulfiller;
  }
  ~Asker() noexcept(false) {
    op_->asker = nullptr;
    op_->watch = nullptr;
    if (!std::exchange(op_->told, true)) locks_.interrupt(*op_);
  }
  KJ_DISALLOW_COPY(Asker);

 private:
  Locks& locks_;
  kj::Own<Operation> op_;
};

Locks::Locks(Env& env, Session& session, OpLog& oplog, kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      oplog_(oplog),
      server_(session, tasks),
      delegations_(
          env, session, oplog, server_, [this](InodeId ino) { return posixLocks(ino); }, tasks),
      tasks_(tasks) {}

Locks::~Locks() noexcept(false) {}

// --- owners ---

kj::Own<Locks::Holder> Locks::holderOf(const Key& key) {
  auto& holder = holders_[key];
  if (holder.get() == nullptr) holder = kj::refcounted<Holder>(key);
  return kj::addRef(*holder);
}

void Locks::noteVia(Holder& holder, FileHandle via) {
  if (via == 0) return;
  holder.via.insert(via);
  byHandle_[via].insert(holder.key);
}

void Locks::forgetVia(Holder& holder) {
  for (auto via : holder.via) {
    auto found = byHandle_.find(via);
    found->second.erase(holder.key);
    if (found->second.empty()) byHandle_.erase(found);
  }
  holder.via.clear();
}

void Locks::forget(Holder& holder) {
  record(holder);
  if (!holder.held.empty() || !holder.lost.empty() || !holder.ops.empty()) return;
  KJ_IF_MAYBE(since, holder.sinceMs) {
    auto& period =
        released_.try_emplace(holder.key.ino, Period{*since, 0, holder.bytes}).first->second;
    period = {kj::min(period.fromMs, *since), env_.clock.bootMs(), period.bytes.with(holder.bytes)};
  }
  forgetVia(holder);
  holders_.erase(holder.key);
}

void Locks::lose(Holder& holder, const LockRanges::Range& range) {
  if (holder.lost.empty()) {
    KJ_LOG(ERROR, "a program has lost locks of a file", holder.key.ino, range.pid);
    ++losers_;
  }
  holder.lost.set(range.span, range.kind, range.pid);
}

void Locks::forgetLost(Holder& holder, LockSpan span) {
  if (holder.lost.empty()) return;
  holder.lost.set(span, LockKind::NONE);
  if (holder.lost.empty()) --losers_;
}

bool Locks::lost(FileHandle via) const {
  if (losers_ == 0) return false;
  auto keys = byHandle_.find(via);
  if (keys == byHandle_.end()) return false;
  for (auto& key : keys->second) {
    if (!holders_.at(key)->lost.empty()) return true;
  }
  return false;
}

uint64_t Locks::eraOf(FileHandle via) const {
  auto keys = byHandle_.find(via);
  if (keys == byHandle_.end()) return 0;
  for (auto& key : keys->second) {
    if (!holders_.at(key)->held.empty()) return session_.era();
  }
  return 0;
}

// --- from the file system ---

kj::Promise<Errno> Locks::set(FileHandle via, FileLock lock, bool wait,
                              kj::Promise<void> interrupted) {
  if (lock.kind == LockKind::NONE) wait = false;
  if (lock.space == LockSpace::POSIX) askForDelegation(lock.ino);
  auto holder = holderOf({lock.ino, lock.space, lock.owner});
  if (lock.kind != LockKind::NONE) noteVia(*holder, via);
  auto op = kj::refcounted<Operation>(lock, wait, via);
  auto answer = kj::newAdaptedPromise<Errno, Asker>(*this, kj::addRef(*op));
  if (wait) {
    auto& o = *op;
    op->watch = interrupted
                    .then([this, &o]() {
                      interrupt(o);
                      return env_.clock.timer().afterDelay(kLockCancelMs * kj::MILLISECONDS);
                    })
                    .then([&o]() { o.tell(Errno::INTR); })
                    .eagerlyEvaluate(nullptr);
  }
  start(kj::mv(holder), kj::mv(op));
  return answer;
}

kj::Promise<Outcome<FileLock>> Locks::test(FileLock lock) {
  return findBlocker(lock);
}

Task<Outcome<FileLock>> Locks::findBlocker(FileLock lock) {
  while (lock.space == LockSpace::POSIX && delegations_.covers(lock.ino)) {
    if (delegations_.isHeld(lock.ino)) {
      if (session_.leaseValid()) co_return blockerHere(lock);
      delegations_.giveBack(lock.ino);
    }
    co_await delegations_.changed();
  }
  auto answer = co_await oplog_.askAfter<schema::Session::TestLockResults>(
      [lock](schema::Session::Client& session) {
        auto request = session.testLockRequest();
        toWire(lock, request.initLock());
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto blocker = answer.getBlocker();
  if (blocker.getKind() == LockKind::NONE) co_return FileLock();
  co_return fromWire(blocker);
}

kj::Promise<void> Locks::unlockAll(kj::Own<Holder> holder) {
  forgetLost(*holder, LockSpan());
  bool takes = false;
  for (auto& op : holder->ops) takes |= op->takes() && !op->wait;
  if (holder->held.empty() && !takes) {
    forget(*holder);
    return kj::READY_NOW;
  }
  FileLock lock;
  lock.ino = holder->key.ino;
  lock.owner = holder->key.owner;
  lock.space = holder->key.space;
  auto op = kj::refcounted<Operation>(lock, false, FileHandle(0));
  auto answer = kj::newAdaptedPromise<Errno, Asker>(*this, kj::addRef(*op));
  start(kj::mv(holder), kj::mv(op));
  return answer.ignoreResult();  // nothing that the one who closes could do about it
}

kj::Promise<void> Locks::close(InodeId ino, uint64_t owner) {
  auto found = holders_.find({ino, LockSpace::POSIX, owner});
  if (found == holders_.end()) return kj::READY_NOW;
  auto holder = kj::addRef(*found->second);
  // A later lock of this process is not to go with this descriptor's open file.
  forgetVia(*holder);
  return unlockAll(kj::mv(holder));
}

kj::Promise<void> Locks::release(FileHandle via) {
  auto found = byHandle_.find(via);
  if (found == byHandle_.end()) return kj::READY_NOW;
  auto keys = found->second;
  auto all = kj::heapArrayBuilder<kj::Promise<void>>(keys.size());
  for (auto& key : keys) {
    auto holder = kj::addRef(*holders_.at(key));
    holder->via.erase(via);
    all.add(unlockAll(kj::mv(holder)));
  }
  byHandle_.erase(via);
  return kj::joinPromises(all.finish());
}

// --- from the session ---

std::vector<FileLock> Locks::claims() const {
  std::vector<FileLock> all;
  for (auto& [key, holder] : holders_) holder->addHeld(all);
  return all;
}

std::vector<InodeId> Locks::lostBy(uint32_t pid) const {
  std::vector<InodeId> inos;
  if (losers_ == 0) return inos;
  for (auto& [key, holder] : holders_) {
    for (auto& range : holder->lost.all()) {
      if (pid == 0 || range.pid == 0 || range.pid == pid) inos.push_back(key.ino);
    }
  }
  return inos;
}

std::map<InodeId, LockSpan> Locks::heldBetween(uint64_t fromMs, uint64_t toMs) const {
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

void Locks::forgetReleasedBefore(uint64_t ms) {
  std::erase_if(released_, [this, ms](auto& one) {
    if (one.second.toMs >= ms) return false;
    recorder_.erase(RecordKind::UNLOCKED_FILE, one.first.value);
    return true;
  });
}

void Locks::sessionEnded() {
  forgetReleasedBefore(UINT64_MAX);
  for (auto& [key, holder] : holders_) {
    holder->sinceMs = nullptr;
    if (holder->held.empty()) continue;
    for (auto& range : holder->held.all()) lose(*holder, range);
    holder->held = LockRanges();
    for (auto& op : holder->ops) {
      op->lost = true;
      op->changed.wake();
    }
  }
}

// --- remounts and crashes ---

void Locks::record(const Holder& holder) {
  auto key = reinterpret_cast<uintptr_t>(&holder);
  if (holder.held.empty() && holder.lost.empty()) {
    if (holder.sinceMs != nullptr && !oplog_.empty())
      recorder_.putKey(RecordKind::UNLOCKED_FILE, holder.key.ino.value);
    recorder_.erase(RecordKind::LOCK_OWNER, key);
    return;
  }
  // As a crash would leave it. The whole file stands for its ranges, of which there may be many.
  recorder_.put<schema::ClientState::LockOwner>(RecordKind::LOCK_OWNER, key, [&holder](auto to) {
    toWire(holder.lockOn({.span = {}, .kind = LockKind::WRITE, .pid = holder.pid}),
           to.initLost(1)[0]);
    fillNumbers(to.initHandles(holder.via.size()), holder.via);
  });
}

std::optional<size_t> Locks::repeatableWaits() const {
  size_t waits = 0;
  for (auto& [key, holder] : holders_) {
    for (auto& op : holder->ops) {
      if (!op->wait || op->givenUp() || op->lost) return std::nullopt;
      for (auto& range : op->lowered) {
        if (!holder->held.covers(range.span, range.kind)) return std::nullopt;
      }
      ++waits;
    }
  }
  return waits;
}

void Locks::save(schema::ClientState::Builder to) const {
  fillList(to.initLockOwners(holders_.size()), holders_, [](auto saved, auto& entry) {
    const Holder& holder = *entry.second;
    auto saveRange = [&holder](auto lock, auto& range) { toWire(holder.lockOn(range), lock); };
    auto held = holder.held.all(), lost = holder.lost.all();
    fillList(saved.initHeld(held.size()), held, saveRange);
    fillList(saved.initLost(lost.size()), lost, saveRange);
    fillNumbers(saved.initHandles(holder.via.size()), holder.via);
  });
}

void Locks::restore(schema::ClientState::Reader from) {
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
      holder->pid = lock.pid;
    }
    if (holder.get() == nullptr) continue;  // it only waits
    if (!holder->lost.empty()) ++losers_;
    for (auto handle : saved.getHandles()) noteVia(*holder, handle);
    record(*holder);
  }
}

// --- under a delegation ---

std::vector<const Locks::Holder*> Locks::posixHolders(InodeId ino) const {
  std::vector<const Holder*> all;
  auto one = holders_.lower_bound({ino, LockSpace::POSIX, 0});
  for (; one != holders_.end() && one->first.ino == ino && one->first.space == LockSpace::POSIX;
       ++one) {
    all.push_back(one->second.get());
  }
  return all;
}

std::vector<FileLock> Locks::posixLocks(InodeId ino) const {
  std::vector<FileLock> all;
  for (auto* holder : posixHolders(ino)) holder->addHeld(all);
  return all;
}

FileLock Locks::blockerHere(const FileLock& lock) const {
  FileLock first;
  for (auto& held : posixLocks(lock.ino)) {
    bool blocks =
        held.owner != lock.owner && held.span.overlaps(lock.span) && conflict(held.kind, lock.kind);
    if (blocks && (first.kind == LockKind::NONE || held.span.start < first.span.start))
      first = held;
  }
  return first;
}

void Locks::askForDelegation(InodeId ino) {
  if (!delegations_.isDue(ino)) return;
  size_t ranges = 0;
  for (auto* holder : posixHolders(ino)) {
    ranges += holder->held.size();
    if (!holder->ops.empty() || ranges > kDelegatedLocksMax / 2) return;
  }
  delegations_.ask(ino);
}

bool Locks::decideHere(Holder& holder, Operation& op) {
  auto ino = op.lock.ino;
  if (!delegations_.isHeld(ino)) return false;
  bool blocked = blockerHere(op.lock).kind != LockKind::NONE;
  // Queues and deadlocks are the name server's work.
  if ((blocked && op.wait) || !session_.leaseValid() ||
      posixLocks(ino).size() >= kDelegatedLocksMax) {
    delegations_.giveBack(ino);
    return false;
  }
  delegations_.used(ino, op.takes() && !blocked && !op.lost);
  if (!op.takes()) {
    lowerFor(holder, op);
    forgetLost(holder, op.lock.span);
    op.tell(Errno::OK);
  } else if (op.lost || blocked) {
    op.tell(op.lost ? Errno::IO : Errno::AGAIN);
  } else {
    granted(holder, op);
  }
  return true;
}

// --- operations ---

void Locks::start(kj::Own<Holder> holder, kj::Own<Operation> op) {
  holder->ops.push_back(kj::addRef(*op));
  tasks_.add(run(kj::mv(holder), kj::mv(op)));
}

kj::Maybe<Locks::Operation&> Locks::inTheWay(Holder& holder, const Operation& op) {
  for (auto& earlier : holder.ops) {
    if (earlier.get() == &op) return nullptr;
    if (!earlier->lock.span.overlaps(op.lock.span)) continue;
    // Two that wait may do so side by side: answers come in the order in which they are given.
    if (earlier->wait && op.wait) continue;
    return *earlier;
  }
  return nullptr;
}

void Locks::callBack(Operation& op) {
  if (std::exchange(op.calledBack, true)) return;
  if (op.ticket != 0) server_.cancel(op.ticket);
  op.changed.wake();
}

void Locks::interrupt(Operation& op) {
  op.interrupted = true;
  if (op.takes() && op.wait && op.ticket != 0) server_.cancel(op.ticket);
  op.changed.wake();
}

void Locks::lowerFor(Holder& holder, Operation& op) {
  auto& lock = op.lock;
  bool flock = lock.space == LockSpace::FLOCK;
  // A flock that becomes stronger is given up first, as flock(2) says.
  bool stronger =
      flock && lock.kind == LockKind::WRITE && !holder.held.covers(lock.span, LockKind::WRITE);
  if (!flock && op.takes() && !op.unknown) op.lowered = holder.held.in(lock.span);
  holder.held.lower(lock.span, stronger ? LockKind::NONE : lock.kind);
}

void Locks::refused(Holder& holder, const Operation& op) {
  // The owner has what it had. But if the name server started anew meanwhile, it has what was claimed.
  for (auto& range : op.lowered) {
    if (holder.held.covers(range.span, range.kind)) continue;
    if (op.unknown) {
      lose(holder, range);
    } else {
      holder.held.set(range.span, range.kind, range.pid);
    }
  }
}

Task<void> Locks::run(kj::Own<Holder> holder, kj::Own<Operation> op) {
  auto leave = [&holder, &op]() {
    holder->ops.remove_if([&op](const kj::Own<Operation>& o) { return o.get() == op.get(); });
  };
  KJ_DEFER({
    leave();
    holder->moved.wake();
    forget(*holder);
  });
  auto err = Errno::INTR;
  while (!op->givenUp()) {
    KJ_IF_MAYBE(earlier, inTheWay(*holder, *op)) {
      if (earlier->wait) callBack(*earlier);
      auto moved = holder->moved.next().exclusiveJoin(op->changed.next());
      co_await kj::mv(moved);
      continue;
    }
    if (op->lock.space == LockSpace::POSIX && delegations_.covers(op->lock.ino)) {
      if (decideHere(*holder, *op)) co_return;
      auto changed = delegations_.changed().exclusiveJoin(op->changed.next());
      co_await kj::mv(changed);
      continue;
    }
    err = co_await send(*holder, *op);
    if (err != Errno::INTR || !std::exchange(op->calledBack, false)) break;
    refused(*holder, *op);
    leave();
    holder->ops.push_back(kj::addRef(*op));
    holder->moved.wake();
  }
  if (!op->takes()) {
    forgetLost(*holder, op->lock.span);
    op->tell(err);
    co_return;
  }
  if (err != Errno::OK) {
    if (!op->lost) refused(*holder, *op);
    op->tell(err);
    co_return;
  }
  if (op->told) {
    refused(*holder, *op);
    co_await undoGrant(kj::addRef(*holder), op->lock);
    co_return;
  }
  granted(*holder, *op);
}

void Locks::hold(Holder& holder, const FileLock& lock) {
  holder.held.set(lock.span, lock.kind, lock.pid);
  holder.pid = lock.pid;
  holder.bytes = holder.sinceMs == nullptr ? lock.span : holder.bytes.with(lock.span);
  if (holder.sinceMs == nullptr) holder.sinceMs = env_.clock.bootMs();
}

void Locks::granted(Holder& holder, Operation& op) {
  hold(holder, op.lock);
  forgetLost(holder, op.lock.span);
  noteVia(holder, op.via);
  op.tell(Errno::OK);
}

Task<Errno> Locks::send(Holder& holder, Operation& op) {
  // Asks until there is an answer. INTR: given up, or called back. Both outlive it: run() has them.
  Backoff backoff(env_, kFirstBackoffMs, kLastBackoffMs);
  for (;;) {
    if (op.givenUp() || op.calledBack) co_return Errno::INTR;
    if (op.takes() && op.lost) co_return Errno::IO;  // S3: what it relies on has gone
    if (!op.takes()) lowerFor(holder, op);
    if (!session_.attached()) {
      if (!op.takes()) op.tell(Errno::OK);
      auto attached = session_.whenAttached().ignoreResult().exclusiveJoin(op.changed.next());
      co_await kj::mv(attached);
      continue;
    }
    if (!oplog_.empty()) {
      co_await oplog_.caughtUp();
      continue;
    }
    lowerFor(holder, op);
    op.ticket = server_.newTicket();
    auto answer = co_await server_.lock(op.lock, op.wait, op.ticket);
    op.ticket = 0;
    KJ_IF_MAYBE(err, answer) co_return *err;
    op.unknown = true;
    if (!session_.attached()) continue;
    auto pause = backoff.wait().exclusiveJoin(op.changed.next());
    co_await kj::mv(pause);
  }
}

Task<void> Locks::undoGrant(kj::Own<Holder> holder, FileLock lock) {
  // Nobody was told of that lock: back to what the owner had there. If the connection goes, what is
  // claimed at the next attach is just that.
  std::vector<FileLock> parts;
  auto none = lock;
  none.kind = LockKind::NONE;
  uint64_t next = lock.span.start;
  for (auto& range : holder->held.in(lock.span)) {
    none.span = {next, range.span.start - 1};
    if (range.span.start > next) parts.push_back(none);
    parts.push_back({lock.ino, lock.owner, lock.space, range.kind, range.span, range.pid});
    next = range.span.end + 1;
  }
  none.span = {next, lock.span.end};
  if (next <= lock.span.end) parts.push_back(none);
  Backoff backoff(env_, kFirstBackoffMs, kLastBackoffMs);
  auto number = session_.attachNumber();
  for (size_t i = 0; i < parts.size();) {
    if (!session_.attached() || session_.attachNumber() != number) co_return;
    auto answer = co_await server_.lock(parts[i], false, 0);
    if (answer != nullptr) {
      ++i;
      continue;
    }
    co_await backoff.wait();
  }
}

}  // namespace dfs
