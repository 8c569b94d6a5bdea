#pragma once
// Shares the leader's time between sessions (docs/design/fairness.md). A session is *busy* once it has used up a small allowance of work.
// While several are, their bulk calls take turns, and pause for the calls of the others.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives every Turn. The unit of work is one listed entry.
// Invariants:
//   1. It only delays the start of calls, and no call can stop the queue by blocking.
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
  static constexpr uint64_t kAllowanceWork = 2000;  // which is renewed within two seconds

  explicit FairQueue(kj::Timer& timer) : timer_(timer) {}
  KJ_DISALLOW_COPY(FairQueue);

  Task<void> run();  // the owner runs it once
  void tick();       // forgets idle sessions

  void callBegan(SessionId id);
  void callEnded(SessionId id);
  void charge(SessionId id, uint64_t work);  // beyond that of any call
  void chargeListing(SessionId id, uint64_t entries);
  bool mustWait(SessionId id);

  struct Turn {
    kj::Own<void> held;  // until the call ends
  };
  kj::Promise<Turn> turn(SessionId id, uint64_t work);  // dropping the promise leaves the queue
  kj::Promise<Turn> listingTurn(SessionId id);          // expects as much as its last listing had
  uint32_t batchMax(SessionId id);                      // as in Session.applyInOrder
  uint32_t listingMax(SessionId id);                    // entries after which a reply should end

 private:
  struct Account {
    kj::TimePoint repaid = kj::origin<kj::TimePoint>();  // when its allowance is whole again
    uint64_t served = 0;  // the virtual time at which its last queued call ends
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

  std::multimap<uint64_t, Waiter> waiting_;  // by virtual start time
  uint64_t virtualTime_ = 0;
  uint64_t runningWork_ = 0;
  uint64_t generation_ = 0;  // turns of an earlier one no longer count as running
  Signal changed_;
};

}  // namespace dfs
