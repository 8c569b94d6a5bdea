#include "fuse-client/file/locks.h"

#include "common/async/retry.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kFirstBackoffMs = 20;
constexpr uint64_t kLastBackoffMs = 1000;

bool anyTakenBy(const LockRanges& ranges, uint32_t pid) {
  return std::ranges::any_of(ranges.all(), [pid](auto& range) { return range.pid == pid; });
}

// After a crash or a failover, only a read lock was claimed where the call had lowered a write lock.
// No other owner can have written there, so the write lock is taken back unless one is reading.
Task<void> regainLowered(Session& session, LockClient& server, LockHolders& holders,
                         LockHolders::Holder& holder, LockHolders::Operation& op) {
  if (!op.unknown) co_return;
  for (auto& range : op.lowered.all()) {
    if (!session.attached()) co_await session.whenAttached();
    if (op.lost || !holder.held.covers(range.span, LockKind::READ)) continue;
    auto lock = holder.lockOn(range);
    auto answer = co_await server.lock(lock, false, 0);
    if (answer.orDefault(Errno::IO) == Errno::OK && !op.lost) holders.hold(holder, lock);
  }
}

}  // namespace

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
      holders_(env.clock, session, oplog),
      server_(session, tasks),
      delegations_(
          env, session, oplog, server_, [this](InodeId ino) { return holders_.posixLocks(ino); },
          tasks),
      tasks_(tasks) {}

Locks::~Locks() noexcept(false) {}

// --- from the file system ---

kj::Promise<Errno> Locks::set(FileHandle via, FileLock lock, bool wait,
                              kj::Promise<void> interrupted) {
  if (lock.kind == LockKind::NONE) wait = false;
  if (lock.space == LockSpace::POSIX) askForDelegation(lock.ino);
  auto holder = holders_.holderOf({lock.ino, lock.space, lock.owner});
  if (lock.kind != LockKind::NONE) holders_.noteVia(*holder, via);
  auto op = kj::refcounted<Operation>(lock, wait, via);
  if (lock.kind == LockKind::READ) {
    // The kernel repeats a call that a crash has cut off (U7).
    for (auto& range : holder->lowered.in(lock.span)) {
      holder->lowered.set(range.span, LockKind::NONE);
      op->lowered.set(range.span, range.kind, range.pid);
      op->unknown = true;
    }
  }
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
      if (session_.leaseValid()) co_return holders_.blockerHere(lock);
      delegations_.giveBack(lock.ino);
    }
    co_await delegations_.changed();
  }
  auto answer = co_await askBlocker(lock);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto blocker = answer.getBlocker();
  if (blocker.getKind() == LockKind::NONE) co_return FileLock();
  co_return fromWire(blocker);
}

Task<Outcome<LockBlocker>> Locks::blockerOf(FileLock lock) {
  // No call waits under a delegation, so the name server knows.
  auto answer = co_await askBlocker(lock);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  if (answer.getBlocker().getKind() == LockKind::NONE) co_return Errno::NO_ENT;
  co_return LockBlocker{answer.getBlocker().getUid(), answer.getPid(), answer.getHost().cStr()};
}

kj::Promise<capnp::Response<schema::Session::TestLockResults>> Locks::askBlocker(
    const FileLock& lock) {
  return oplog_.askAfter<schema::Session::TestLockResults>(
      [lock](schema::Session::Client& session) {
        auto request = session.testLockRequest();
        toWire(lock, request.initLock());
        return request;
      });
}

kj::Promise<void> Locks::unlockAll(kj::Own<Holder> holder) {
  holders_.forgetLost(*holder, LockSpan());
  bool takes = false;
  for (auto& op : holder->ops) takes |= op->takes() && !op->wait;
  if (holder->held.empty() && !takes) {
    holders_.forget(*holder);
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
  auto* found = holders_.find({ino, LockSpace::POSIX, owner});
  if (found == nullptr) return kj::READY_NOW;
  auto holder = kj::addRef(*found);
  // A later lock of this process is not to go with this descriptor's open file.
  holders_.forgetVia(*holder);
  return unlockAll(kj::mv(holder));
}

kj::Promise<void> Locks::release(FileHandle via) {
  auto holders = holders_.takeVia(via);
  if (holders.empty()) return kj::READY_NOW;
  auto all = kj::heapArrayBuilder<kj::Promise<void>>(holders.size());
  for (auto& holder : holders) all.add(unlockAll(kj::mv(holder)));
  return kj::joinPromises(all.finish());
}

void Locks::suspendDowngrades() {
  suspendsDowngrades_ = true;
  for (auto* op : holders_.downgrades()) callBack(*op);
}

void Locks::resumeDowngrades() {
  suspendsDowngrades_ = false;
  resumed_.wake();
}

// --- breaking (G16) ---

void Locks::breakLocks(const FileLock& named, BreakSteps steps) {
  auto* holder = holders_.find({named.ino, named.space, named.owner});
  if (holder == nullptr || !anyTakenBy(holder->held, named.pid) ||
      std::ranges::any_of(holder->ops, [](auto& op) { return op->breaks; }))
    return;
  FileLock all{named.ino, named.owner, named.space, LockKind::NONE, {}, named.pid};
  auto op = kj::refcounted<Operation>(all, false, FileHandle(0));
  op->breaks = true;
  holder->ops.push_back(kj::addRef(*op));  // so that its owner cannot lock again meanwhile
  tasks_.add(runBreak(kj::addRef(*holder), kj::mv(op), kj::mv(steps)));
}

Task<void> Locks::runBreak(kj::Own<Holder> holder, kj::Own<Operation> op, BreakSteps steps) {
  while (holder->ops.front().get() != op.get()) {
    if (holder->ops.front()->wait) callBack(*holder->ops.front());
    co_await holder->moved.next();
  }
  if (!anyTakenBy(holder->held, op->lock.pid)) {
    holder->ops.pop_front();
    holder->moved.wake();
    holders_.forget(*holder);
    co_return;
  }
  KJ_LOG(WARNING, "an administrator breaks the locks of a program", op->lock.ino, op->lock.pid);
  bool wasExclusive = holder->held.against(LockSpan(), LockKind::READ) != nullptr;
  co_await steps.beforeLoss();
  holders_.loseAll(*holder);
  co_await steps.beforeUnlock(wasExclusive);
  while (holder->calls != 0) co_await holder->moved.next();
  holders_.noteReleased(*holder);
  co_await run(kj::mv(holder), kj::mv(op));
}

// --- under a delegation ---

void Locks::askForDelegation(InodeId ino) {
  if (!delegations_.isDue(ino)) return;
  size_t ranges = 0;
  for (auto* holder : holders_.posixHolders(ino)) {
    ranges += holder->held.size();
    if (!holder->ops.empty() || ranges > kDelegatedLocksMax / 2) return;
  }
  delegations_.ask(ino);
}

bool Locks::decideHere(Holder& holder, Operation& op) {
  auto ino = op.lock.ino;
  if (!delegations_.isHeld(ino)) return false;
  bool blocked = holders_.blockerHere(op.lock).kind != LockKind::NONE;
  // Queues and deadlocks are the name server's work.
  if ((blocked && op.wait) || !session_.leaseValid() ||
      holders_.posixLocks(ino).size() >= kDelegatedLocksMax) {
    delegations_.giveBack(ino);
    return false;
  }
  delegations_.used(ino, op.takes() && !blocked && !op.lost);
  if (!op.takes()) {
    lowerFor(holder, op);
    if (!op.breaks) holders_.forgetLost(holder, op.lock.span);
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
  auto* holder = holders_.find({op.lock.ino, op.lock.space, op.lock.owner});
  if (holder != nullptr && !op.lowered.empty()) holders_.record(*holder);
  if (op.takes() && op.wait && op.ticket != 0) server_.cancel(op.ticket);
  op.changed.wake();
}

void Locks::lowerFor(Holder& holder, Operation& op) {
  auto& lock = op.lock;
  bool flock = lock.space == LockSpace::FLOCK;
  // A flock that becomes stronger is given up first, as flock(2) says.
  bool stronger =
      flock && lock.kind == LockKind::WRITE && !holder.held.covers(lock.span, LockKind::WRITE);
  if (!flock && lock.kind == LockKind::READ) {
    for (auto& range : holder.held.in(lock.span)) {
      if (range.kind == LockKind::WRITE) op.lowered.set(range.span, range.kind, range.pid);
    }
  }
  holders_.lower(holder, lock.span, stronger ? LockKind::NONE : lock.kind);
}

void Locks::refused(Holder& holder, Operation& op) {
  // The owner has what it had. But if the name server started anew meanwhile, it has what was claimed.
  for (auto& range : std::exchange(op.lowered, {}).all()) {
    if (holder.held.covers(range.span, range.kind)) continue;
    if (op.unknown) {
      holders_.lose(holder, range);
    } else {
      holder.held.set(range.span, range.kind, range.pid);
      holder.noteChanged(range.span);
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
    holders_.forget(*holder);
  });
  auto err = Errno::INTR;
  std::vector<LockRanges::Range>
      split;  // An unlock of it needs another range, which may be refused.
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
    if (!op->takes() && holder->held.splits(op->lock.span)) split = holder->held.in(op->lock.span);
    err = co_await send(*holder, *op);
    if (err != Errno::INTR || !std::exchange(op->calledBack, false)) break;
    if (op->unknown) co_await regainLowered(session_, server_, holders_, *holder, *op);
    refused(*holder, *op);
    leave();
    holder->ops.push_back(kj::addRef(*op));
    holder->moved.wake();
  }
  if (!op->takes()) {
    if (!op->breaks) holders_.forgetLost(*holder, op->lock.span);
    if (err != Errno::OK && !op->told && !op->unknown && !op->lost) {
      for (auto& range : split) holders_.hold(*holder, holder->lockOn(range));
    }
    op->tell(err);
    co_return;
  }
  if (op->unknown && (err != Errno::OK || op->told))
    co_await regainLowered(session_, server_, holders_, *holder, *op);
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

void Locks::granted(Holder& holder, Operation& op) {
  holders_.hold(holder, op.lock);
  for (auto& other : holder.ops) other->lowered.set(op.lock.span, LockKind::NONE);
  holders_.forgetLost(holder, op.lock.span);
  holders_.noteVia(holder, op.via);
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
    if (suspendsDowngrades_ && holder.mayDowngrade(op)) {
      op.suspended = true;
      auto resumed = resumed_.next().exclusiveJoin(op.changed.next());
      co_await kj::mv(resumed);
      op.suspended = false;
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
