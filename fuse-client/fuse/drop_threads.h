#pragma once
// Threads for what may wait for pages of a file: calls of one file in order, those of different files beside each other.
//
// A call hangs where the kernel cannot have a page: a dirty one of a file whose storage daemons are away, or one that a READ
// holds. That holds up its own file alone, until kDropThreadsMax files hang. Then the calls of all others wait too, in the order in
// which their files came, and go on with the first that hangs no more: what a program is told stays right, but it is told late.
//
// Thread: made, used and destroyed on the loop's; the calls run on threads of their own, which are started when they are needed.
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
  // Waits for the calls that are under way.
  KJ_DISALLOW_COPY(DropThreads);

  using Call = kj::Function<void(bool wanted)>;
  // wanted: somebody still waits for it.
  kj::Promise<void> run(uint64_t file, Call call);
  kj::Promise<void> run(Call call) { return run(--lastUnordered_, kj::mv(call)); }  // in no order
  void end();
  // Starts nothing more: what waits in line counts as done, what is under way goes on. Returns at once.
  bool ended() const;
  // After end(): nothing is under way.
  bool idle() const;
  // Nothing is under way or in line.

 private:
  struct Waiting {
    Call call;
    kj::Own<kj::CrossThreadPromiseFulfiller<void>> done;
  };
  struct Shared {
    std::map<uint64_t, std::deque<Waiting>> files;  // with a call in line, or under way
    std::deque<uint64_t> ready;                     // those of them at which no thread is
    uint32_t threads = 0;
    uint32_t busy = 0;
    bool end = false;
  };
  void work();

  const uint32_t threadsMax_;
  uint64_t lastUnordered_ = 0;  // counts down, to stay clear of node ids
  kj::MutexGuarded<Shared> shared_;
  std::vector<kj::Own<kj::Thread>> threads_;
};

}  // namespace dfs
