#pragma once
// Brings a busy mount to rest for a remount (U2). New requests are held, except those that work in
// progress may be waiting for. Its destruction serves the held ones and returns to normal service.
//
// Thread: the loop's. Owner: Mount; the arguments outlive it.

#include "fuse-client/fuse/channel.h"
#include "fuse-client/fuse/invalidator.h"
#include "fuse-client/fuse/ops.h"

namespace dfs {

class Pause {
 public:
  Pause(Env& env, StateTransfer& client, FuseOps& ops, FuseChannel& channel,
        Invalidator& invalidator)
      : env_(env), client_(client), ops_(ops), channel_(channel), invalidator_(invalidator) {}
  ~Pause() noexcept(false);
  KJ_DISALLOW_COPY(Pause);

  // In this order. Both promises fail with a sentence if they take too long.
  kj::Promise<void> prepare();   // from then on, each path into the mount causes a request
  void watchTrial(pid_t trial);  // if that process makes one, run() refuses
  Task<void> run(kj::Function<void()> atRest);
  // Calls it with nothing in progress but waits for locks.

 private:
  Env& env_;
  StateTransfer& client_;
  FuseOps& ops_;
  FuseChannel& channel_;
  Invalidator& invalidator_;
  bool trialUsedMount_ = false;
};

}  // namespace dfs
