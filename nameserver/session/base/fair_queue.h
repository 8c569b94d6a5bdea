#pragma once
// Shares the leader's time between sessions (docs/design/fairness.md). A session is *busy* once it
// has used up a small allowance of work. While several sessions are busy, their bulk calls take
// turns, and pause for the calls of the other sessions.
//
// Thread: the loop's. Owner: Sessions, for one term. The queue outlives every Turn. The unit of
// work is one listed entry.
// Invariants:
//   1. The queue only delays the start of calls, and no call can stop the queue by blocking.
//   2. Sessions that keep calls waiting get equal work, however many and large their calls are.
//   3. Pauses take at most a third of the time.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/ids.h"

#include <kj/timer.h>

#include <cstdint>
#include <map>

namespace dfs {

class FairQueue {
 public:
  static constexpr uint64_t kCallWork = 8, kCommandWork = 4;
  static constexpr uint64_t kAllowanceWork = 2000;  // The allowance is renewed within two seconds.

  explicit FairQueue(kj::Timer& timer) : timer_(timer) {}
  KJ_DISALLOW_COPY(FairQueue);

  Task<void> run();  // The owner runs this once.
  void tick();       // Forgets idle sessions.

  void callBegan(SessionId id);
  void callEnded(SessionId id);
  void charge(SessionId id, uint64_t work);  // Charges work beyond the kCallWork of every call.
  void chargeListing(SessionId id, uint64_t entries);
  bool mustWait(SessionId id);

  struct Turn {
    kj::Own<void> held;  // Keep this until the call ends.
  };
  kj::Promise<Turn> turn(SessionId id, uint64_t work);  // Dropping the promise leaves the queue.
  kj::Promise<Turn> listingTurn(SessionId id);
  // Assumes as many entries as the session's last listing had.

  uint32_t batchMax(SessionId id);  // Returns `batchMax` for the reply of Session.applyInOrder.
  uint32_t listingMax(SessionId id);
  // Returns the number of entries after which a reply should end.

 private:
  struct Account {
    kj::TimePoint repaid = kj::origin<kj::TimePoint>();
    // The time at which the session's allowance is full again.

    uint64_t served = 0;  // The virtual time at which the session's last queued call ends.
    uint64_t lastListing = 0;
  };
  struct Waiter {
    uint64_t work;
    kj::Own<kj::PromiseFulfiller<Turn>> fulfiller;
  };

  bool isBusy(const Account& account) const;
  Task<void> awaitRoom();
  Task<void> pauseForOthers();
  void startNext();

  kj::Timer& timer_;
  std::map<SessionId, Account> accounts_;
  SessionId lastBusy_;
  kj::TimePoint lastBusyAt_ = timer_.now();
  kj::TimePoint contendedUntil_ = timer_.now();
  kj::TimePoint pausedUntil_ = timer_.now();
  kj::TimePoint pausesRepaid_ = timer_.now();

  std::multimap<uint64_t, Waiter> waiting_;  // Keyed by virtual start time.
  uint64_t virtualTime_ = 0;
  uint64_t runningWork_ = 0;
  uint64_t generation_ = 0;  // Turns of an earlier generation do not count as running.
  Signal changed_;
};

}  // namespace dfs
