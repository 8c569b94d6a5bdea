#pragma once
// Keeps the requests that a load limit delays. They wait before they are dispatched, so they hold
// nothing in the client.
//
// Thread: the loop's. Owner: FuseOps; the arguments outlive it.
// Invariant: each request that it takes is resumed exactly once, and followed by its INTERRUPT.

#include "common/async/task.h"
#include "common/base/limits.h"
#include "fuse-client/fuse/delay_policy.h"

#include <kj/function.h>

#include <list>

namespace dfs {

class RequestPacer {
 public:
  // Requests beyond these bounds are served at once, and add to the debt.
  static constexpr size_t kBackgroundSlotsMax = kBackgroundMax / 4;
  static constexpr size_t kRequestsMax = 4096;
  static constexpr size_t kBytesMax = 128 << 20;

  struct Delayed {
    PacedRequest request;
    RequestDelay delay;
    uint64_t unique;  // The kernel's number of the request.
    bool isBackground;
    kj::TimePoint since, until;
    kj::Array<kj::byte> bytes, interrupt;
  };

  RequestPacer(Vfs& vfs, kj::Timer& timer, CallerStatus& callers)
      : vfs_(vfs), timer_(timer), callers_(callers), policy_(vfs, timer, callers) {}
  KJ_DISALLOW_COPY(RequestPacer);

  using Resume = kj::Function<void(kj::ArrayPtr<kj::byte> request)>;
  void resumeBy(Resume resume) { resume_ = kj::mv(resume); }  // Call this before take().
  void exempt(kj::Function<bool(int32_t tid)> isOwnThread) { isOwnThread_ = kj::mv(isOwnThread); }

  bool take(kj::ArrayPtr<kj::byte> request);
  // Call this for every request that arrives. Returns false if the caller must serve it at once.

  void resumeAll();
  void stop();  // Resumes all requests, and takes no more.

  DelayPolicy& policy() { return policy_; }
  const std::list<Delayed>& delayed() const { return delayed_; }  // The oldest comes first.

 private:
  bool takeInterrupt(kj::ArrayPtr<const kj::byte> request);
  Task<void> poll();
  bool isDue(Delayed& one);
  void resume(std::list<Delayed> due);

  Vfs& vfs_;
  kj::Timer& timer_;
  CallerStatus& callers_;
  DelayPolicy policy_;
  Resume resume_;
  kj::Function<bool(int32_t)> isOwnThread_ = [](int32_t) { return false; };
  std::list<Delayed> delayed_;
  size_t backgroundSlots_ = 0, bytes_ = 0;  // Totals over `delayed_`.
  bool isStopped_ = false, isPolling_ = false;
  kj::Promise<void> polling_ = nullptr;
};

}  // namespace dfs
