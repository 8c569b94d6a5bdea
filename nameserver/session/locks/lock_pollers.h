#pragma once
// Sessions that poll for a lock in vain (G14). A holder that locks again as soon as it has unlocked would starve them, so now and then
// it yields: its next request waits until a poller has had its turn.
//
// Thread: the loop's. Owner: LockService. Memory only. Times are bootMs.
// Invariant: nobody yields on a file for longer than kYieldMs at a time, or more often than every kStarvedMs.

#include "common/async/waiting.h"
#include "common/base/ids.h"

#include <map>
#include <vector>

namespace dfs {

class LockPollers {
 public:
  static constexpr uint64_t kStarvedMs = 400;
  static constexpr uint64_t kYieldMs = 250;  // SQLite polls every 100 ms, then reads the database

  void refused(InodeId ino, SessionId poller, const std::vector<SessionId>& holders,
               uint64_t nowMs);
  void served(InodeId ino, SessionId session);    // it got a write lock
  void unlocked(InodeId ino, SessionId session);  // it holds nothing of the file any more

  uint64_t yieldMs(InodeId ino, SessionId session, uint64_t nowMs);
  // How long a request of a session that holds nothing of the file has to wait yet.
  kj::Promise<void> yieldEnded() { return yieldEnded_.next(); }  // any
  void tick(uint64_t nowMs);

 private:
  struct Poller {
    uint64_t sinceMs = 0, lastMs = 0;
    SessionId holder;  // the only one in its way the last time; 0: there were several
  };
  struct Polled {
    std::map<SessionId, Poller> pollers;
    SessionId yielding;  // 0: nobody
    uint64_t yieldUntilMs = 0;
  };

  std::map<InodeId, Polled> files_;
  Signal yieldEnded_;
};

}  // namespace dfs
