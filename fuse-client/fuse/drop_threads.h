#pragma once
// A thread pool for calls that may wait for a file's pages. The calls of one file run in order, and
// those of different files run in parallel.
//
// A call blocks while the kernel cannot get a page, such as a dirty page of a file whose stores are
// unreachable, or a page that a READ holds. That delays only the call's own file, until
// kDropThreadsMax files are blocked. Then all other files queue in order of arrival for the first
// thread that becomes free. Programs still get correct results, but later.
//
// Thread: created, used and destroyed on the loop's. The calls run on threads of their own, which
// are started on demand.
// Owner: Invalidator, InodeProbe.

#include "common/base/limits.h"

#include <kj/async.h>
#include <kj/function.h>
#include <kj/mutex.h>
#include <kj/thread.h>

#include <deque>
#include <map>
#include <vector>

namespace dfs {

class DropThreads {
 public:
  explicit DropThreads(uint32_t threadsMax = kDropThreadsMax) : threadsMax_(threadsMax) {}
  ~DropThreads() noexcept(false);
  // Waits for the calls that are running.
  KJ_DISALLOW_COPY(DropThreads);

  using Call = kj::Function<void(bool wanted)>;
  // `wanted` says whether the caller still waits for the call's promise.
  kj::Promise<void> run(uint64_t file, Call call);
  kj::Promise<void> run(Call call) { return run(--lastUnordered_, kj::mv(call)); }
  // Runs a call that is not ordered with any other.

  void end();
  // Starts no more calls, and returns at once. Queued calls count as done, and running calls go on.
  bool ended() const;
  // Returns whether end() was called and all threads have finished.
  bool idle() const;
  // Returns whether no call is running or queued.

 private:
  struct Waiting {
    Call call;
    kj::Own<kj::CrossThreadPromiseFulfiller<void>> done;
  };
  struct Shared {
    std::map<uint64_t, std::deque<Waiting>> files;  // The files with a queued or running call.
    std::deque<uint64_t> ready;                     // Those of them for which no call is running.
    uint32_t threads = 0;
    uint32_t busy = 0;
    bool end = false;
  };
  void work();

  const uint32_t threadsMax_;
  uint64_t lastUnordered_ = 0;  // Counts down, to avoid collisions with node ids.
  kj::MutexGuarded<Shared> shared_;
  std::vector<kj::Own<kj::Thread>> threads_;
};

}  // namespace dfs
