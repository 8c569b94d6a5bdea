#pragma once
// Makes the system calls of echoes, one at a time, on a thread of its own.
//
// Thread: the loop's, and its own for the calls. Owner: Notifier.
// Invariants:
//   1. No call leaves this mount: no symbolic link is followed, and each step of a path is checked.
//   2. While a call runs, isOwnThread() is true of its thread. FUSE requests may carry other thread
//      ids, so the owner must see the request of a LOOK arrive before it makes any other call.

#include "common/host/mounts.h"
#include "fuse-client/fuse/drop_threads.h"
#include "fuse-client/fuse/notify/echo_call.h"

#include <atomic>
#include <memory>

namespace dfs {

class EchoThread {
 public:
  EchoThread(MountLine mount, int device);
  ~EchoThread() noexcept(false);  // REQUIRES: idle(), or the connection has ended.
  KJ_DISALLOW_COPY(EchoThread);

  kj::Promise<int> run(EchoCall call);
  // Yields 0 or an errno. The call goes on even if the promise is dropped.

  kj::Promise<bool> prune(uint64_t node);
  // Asks the kernel to drop an unused node. Yields false if the kernel does not support that.

  kj::Promise<void> close();
  // Closes what the calls have left open, even if the promise is dropped.

  bool isOwnThread(int32_t tid) const;
  bool idle() const { return !isOpen_ && threads_.idle(); }

 private:
  class Walker;
  template <typename Work> auto start(Work work);

  const int device_;
  std::shared_ptr<Walker> walker_;
  bool isOpen_ = false;
  DropThreads threads_{1};
};

}  // namespace dfs
