#include "nameserver/session/base/fair_queue.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr auto kRepaymentPerWork = kj::MILLISECONDS;
constexpr auto kAllowanceTime = FairQueue::kAllowanceWork * kRepaymentPerWork;
constexpr auto kContentionLasts = kj::SECONDS;
constexpr uint64_t kRunningWorkMax = 512;        // small calls run side by side, and share a commit
constexpr auto kTurnMax = 5 * kj::MILLISECONDS;  // a call that takes longer is probably blocked
// A program makes its calls one after another, so the next is expected within this time.
constexpr auto kNextCallWithin = 2 * kj::MILLISECONDS;
constexpr auto kCallEndsWithin = 10 * kj::MILLISECONDS;
constexpr auto kPauseMax = 20 * kj::MILLISECONDS;
constexpr int64_t kPauseShare = 3;
constexpr uint32_t kContendedBatchMax = 64, kContendedListingMax = 192;

}  // namespace

bool FairQueue::isBusy(const Account& account) const {
  return account.repaid > timer_.now() + kAllowanceTime;
}

void FairQueue::callBegan(SessionId id) {
  charge(id, kCallWork);
  if (!isBusy(accounts_[id])) pausedUntil_ = timer_.now() + kCallEndsWithin;
}

void FairQueue::callEnded(SessionId id) {
  if (!isBusy(accounts_[id])) pausedUntil_ = timer_.now() + kNextCallWithin;
}

void FairQueue::charge(SessionId id, uint64_t work) {
  auto now = timer_.now();
  auto& account = accounts_[id];
  account.repaid =
      kj::min(kj::max(account.repaid, now) + work * kRepaymentPerWork, now + 2 * kAllowanceTime);
  if (!isBusy(account)) return;
  if (lastBusy_ && lastBusy_ != id) contendedUntil_ = lastBusyAt_ + kContentionLasts;
  lastBusy_ = id;
  lastBusyAt_ = now;
}

void FairQueue::chargeListing(SessionId id, uint64_t entries) {
  charge(id, entries);
  accounts_[id].lastListing = entries;
}

bool FairQueue::mustWait(SessionId id) {
  return timer_.now() < contendedUntil_ && isBusy(accounts_[id]);
}

uint32_t FairQueue::listingMax(SessionId id) {
  return mustWait(id) ? kContendedListingMax : UINT32_MAX;
}

uint32_t FairQueue::batchMax(SessionId id) {
  if (mustWait(id)) return kContendedBatchMax;
  // The limit reaches only the next batch, which alone could take a whole allowance.
  auto halfUsed = timer_.now() + kAllowanceTime / 2;
  auto isNearlyBusy = [&](const auto& one) { return one.second.repaid > halfUsed; };
  bool expectsContention =
      accounts_[id].repaid > halfUsed && std::ranges::count_if(accounts_, isNearlyBusy) > 1;
  return expectsContention ? kContendedBatchMax : 0;
}

kj::Promise<FairQueue::Turn> FairQueue::listingTurn(SessionId id) {
  return turn(id, kCallWork + accounts_[id].lastListing);
}

kj::Promise<FairQueue::Turn> FairQueue::turn(SessionId id, uint64_t work) {
  auto& account = accounts_[id];
  auto start = kj::max(virtualTime_, account.served);
  account.served = start + work;
  auto pair = kj::newPromiseAndFulfiller<Turn>();
  waiting_.emplace(start, Waiter{work, kj::mv(pair.fulfiller)});
  changed_.wake();
  return kj::mv(pair.promise);
}

Task<void> FairQueue::run() {
  for (;;) {
    while (waiting_.empty()) co_await changed_.next();
    co_await awaitRoom();
    co_await timer_.afterDelay(0 * kj::MILLISECONDS);  // the loop reads the network first,
    auto dispatched = kj::evalLast([]() {});           // and starts the calls that it has found
    co_await kj::mv(dispatched);
    co_await pauseForOthers();
    startNext();
  }
}

Task<void> FairQueue::awaitRoom() {
  for (auto until = timer_.now() + kTurnMax; runningWork_ >= kRunningWorkMax;) {
    if (timer_.now() >= until) {
      ++generation_;
      runningWork_ = 0;
    } else {
      co_await timer_.atTime(until).exclusiveJoin(changed_.next());
    }
  }
}

Task<void> FairQueue::pauseForOthers() {
  auto began = timer_.now();
  pausesRepaid_ = kj::max(pausesRepaid_, began);
  auto left = kPauseMax - (pausesRepaid_ - began) / kPauseShare;
  if (left < kNextCallWithin) co_return;
  while (timer_.now() < kj::min(pausedUntil_, began + left))
    co_await timer_.afterDelay(kj::MILLISECONDS);
  pausesRepaid_ += (timer_.now() - began) * kPauseShare;
}

void FairQueue::startNext() {
  auto next = waiting_.extract(waiting_.begin());
  auto& waiter = next.mapped();
  if (!waiter.fulfiller->isWaiting()) return;
  virtualTime_ = next.key();
  runningWork_ += waiter.work;
  auto ended = kj::defer([this, work = waiter.work, generation = generation_]() {
    if (generation == generation_) runningWork_ -= work;
    changed_.wake();
  });
  waiter.fulfiller->fulfill({kj::heap(kj::mv(ended))});
}

void FairQueue::tick() {
  std::erase_if(accounts_, [this](auto& one) { return one.second.repaid <= timer_.now(); });
}

}  // namespace dfs
