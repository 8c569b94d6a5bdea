#pragma once
// Decides which requests of a user who is over a load limit may wait: those during which the kernel
// holds no lock that anybody else needs. docs/design/load.md has the table and its reasons.
//
// Thread: the loop's. Owner: RequestPacer; the arguments outlive it. Nodes are the kernel's numbers.
// Invariant: it affects only when requests are served and what the kernel caches, never a result.

#include "fuse-client/fuse/caller.h"

#include <kj/timer.h>

#include <optional>
#include <unordered_map>

namespace dfs {

struct PacedRequest {
  uint32_t opcode = 0;
  uint64_t node = 0;
  uint32_t uid = 0;
  int32_t tid = 0;  // 0: of another PID namespace
};

struct RequestDelay {
  LoadCounts kinds;  // of debt that it waits for
  uint64_t ms = 0;
  bool locksFile = false;  // then it must end as soon as isNeeded()
};

class DelayPolicy {
 public:
  static constexpr uint64_t kDelayMsMin = 5;  // smaller debts are left to add up
  static constexpr uint64_t kRiskyMsMax = 1'000;
  // Where a waiter or a signal could go unnoticed.

  DelayPolicy(Vfs& vfs, kj::Timer& timer, CallerStatus& callers)
      : vfs_(vfs), timer_(timer), callers_(callers) {}
  KJ_DISALLOW_COPY(DelayPolicy);
  void setKernel(KernelCaches& kernel) { kernel_ = &kernel; }
  void reset();  // no limit applies any more

  std::optional<RequestDelay> arrived(const PacedRequest& request);
  // Of every user, but not write-back. REQUIRES: Vfs::throttle() is not null.
  void stillDelayed(uint64_t node);
  bool isNeeded(uint64_t file);  // somebody may be waiting for its lock or its pages

  // --- before replies
  void created(uint64_t file, uint32_t uid);
  void found(uint64_t node, int32_t tid);  // by a LOOKUP
  bool mayCacheAttributes(uint64_t node) const;
  bool mayCacheName(uint64_t node) const;

 private:
  struct Node {
    // One that a limited user works on.
    uint64_t usedMs = 0;
    std::optional<uint64_t> uncachedSinceMs;  // its attributes, so that calls begin with a GETATTR
    std::optional<uint64_t> nameExpiresMs;    // from then on a LOOKUP announces who needs its lock
    uint64_t neededUntilMs = 0;
    LoadCounts moved;  // the kinds that a close pays for
    bool hasLocks = false;
    kj::Maybe<kj::Promise<bool>> expiring;
  };

  std::optional<RequestDelay> forDebt(const PacedRequest& request, LoadCounts kinds,
                                      uint64_t msMax = UINT64_MAX);
  std::optional<RequestDelay> underFileLock(const PacedRequest& request, LoadCounts kinds);
  std::optional<RequestDelay> ofGetattr(const PacedRequest& request);
  std::optional<RequestDelay> ofChangeOfFile(const PacedRequest& request);
  std::optional<RequestDelay> ofLock(const PacedRequest& request);
  std::optional<RequestDelay> ofClose(const PacedRequest& request);
  bool uncacheIfInDebt(const PacedRequest& inDirectory);
  Node& use(uint64_t node);
  Node* find(uint64_t node);
  void forgetUnused();
  uint64_t nowMs() const;

  Vfs& vfs_;
  kj::Timer& timer_;
  CallerStatus& callers_;
  KernelCaches* kernel_ = nullptr;
  std::unordered_map<uint64_t, Node> nodes_;
  std::unordered_map<int32_t, uint64_t> changedNameMs_;  // by thread, if that was its last request
  uint64_t sweptMs_ = 0;
};

}  // namespace dfs
