#pragma once
// Tracks sessions that poll for a lock in vain (G14). A holder that locks again as soon as it has
// unlocked would starve them, so now and then the holder yields: its next request waits until a
// poller has had its turn.
//
// Thread: the loop's. Owner: LockService. The state is in memory only. Times are bootMs.
// Invariant: no session yields on a file for longer than kYieldMs at a time, or more often than
// every kStarvedMs.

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
  void served(InodeId ino, SessionId session);    // The session has got a write lock.
  void unlocked(InodeId ino, SessionId session);  // The session has no lock on the file any more.

  uint64_t yieldMs(InodeId ino, SessionId session, uint64_t nowMs);
  // Returns how much longer a request has to wait if its session holds no lock on the file.
  kj::Promise<void> yieldEnded() { return yieldEnded_.next(); }
  // Resolves when a yield on any file ends early.
  void tick(uint64_t nowMs);

 private:
  struct Poller {
    uint64_t sinceMs = 0, lastMs = 0;
    SessionId holder;
    // The only session in the way at the last refusal, or 0 if there were several.
  };
  struct Polled {
    std::map<SessionId, Poller> pollers;
    SessionId yielding;  // Zero means that no session yields.
    uint64_t yieldUntilMs = 0;
  };

  std::map<InodeId, Polled> files_;
  Signal yieldEnded_;
};

}  // namespace dfs
