#pragma once
// Decides which requests may be delayed when their user is over a load limit. These are the
// requests during which the kernel holds no lock that another caller needs. docs/design/load.md has
// the table and its reasons.
//
// Thread: the loop's. Owner: RequestPacer; the arguments outlive it. Nodes are FUSE node ids.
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
  int32_t tid = 0;  // Zero for a thread of another PID namespace.
};

struct RequestDelay {
  LoadCounts kinds;  // The kinds of debt for which the request waits.
  uint64_t ms = 0;
  bool locksFile = false;
  // The request holds the file's lock or pages, so the delay must end as soon as isNeeded().
};

class DelayPolicy {
 public:
  static constexpr uint64_t kDelayMsMin = 5;  // Smaller debts are left to accumulate.
  static constexpr uint64_t kRiskyMsMax = 1'000;
  // The longest delay where a waiting thread or a signal could go unnoticed.

  DelayPolicy(Vfs& vfs, kj::Timer& timer, CallerStatus& callers)
      : vfs_(vfs), timer_(timer), callers_(callers) {}
  KJ_DISALLOW_COPY(DelayPolicy);
  void setKernel(KernelCaches& kernel) { kernel_ = &kernel; }
  void reset();  // Call this when no limit applies any more.

  std::optional<RequestDelay> arrived(const PacedRequest& request);
  // Returns the request's delay, if any. Call this for the requests of every user, except for
  // write-back. REQUIRES: Vfs::throttle() is not null.
  void stillDelayed(uint64_t node);
  bool isNeeded(uint64_t file);
  // Returns whether a thread may be waiting for the file's lock or pages.

  // --- before replies
  void created(uint64_t file, uint32_t uid);
  void found(uint64_t node, int32_t tid);  // A LOOKUP has found the node.
  bool mayCacheAttributes(uint64_t node) const;
  bool mayCacheName(uint64_t node) const;

 private:
  struct Node {
    // A node that a limited user works on.
    uint64_t usedMs = 0;
    std::optional<uint64_t> uncachedSinceMs;
    // Since when the kernel may not cache the attributes, so that calls begin with a GETATTR.

    std::optional<uint64_t> nameExpiresMs;
    // When the kernel's cached name expires. From then on, a LOOKUP announces each thread that
    // needs the file's lock.

    uint64_t neededUntilMs = 0;
    LoadCounts moved;  // The kinds of debt for which a close waits.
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
  std::unordered_map<int32_t, uint64_t> changedNameMs_;
  // For each thread whose last request changed a name, the time of that request.

  uint64_t sweptMs_ = 0;
};

}  // namespace dfs
