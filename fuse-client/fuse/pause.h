#pragma once
// Brings a busy mount to rest for a remount (U2). It holds new requests back, except those for
// which work in progress may be waiting. Its destructor serves the held requests and restores
// normal service.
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

  // Call these in this order. Both promises fail with an error message if they take too long.
  kj::Promise<void> prepare();   // Afterwards, each path into the mount causes a request.
  void watchTrial(pid_t trial);  // If that process causes a request, run() refuses.
  Task<void> run(kj::Function<void()> atRest);
  // Calls `atRest` once nothing is in progress but waits for locks.

 private:
  Env& env_;
  StateTransfer& client_;
  FuseOps& ops_;
  FuseChannel& channel_;
  Invalidator& invalidator_;
  bool trialUsedMount_ = false;
};

}  // namespace dfs
