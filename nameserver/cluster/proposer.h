#pragma once
// Commands of the name server itself.
//
// Thread: the loop's. Owner: the cluster.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/raft/replicator.h"

namespace dfs {

class Proposer {
 public:
  Proposer(Env& env, Replicator& replicator) : env_(env), replicator_(replicator) {}
  KJ_DISALLOW_COPY(Proposer);

  CommandMessage command() { return newCommand(env_.clock.wallTime()); }
  kj::Promise<OutcomeMessage> propose(CommandMessage message) {
    return replicator_.propose(kj::mv(message));
  }
  kj::Promise<void> settled() { return replicator_.settled(); }
  // What has been applied is on the disk, so that others may act on it.
  bool leading() { return replicator_.leading(); }

 private:
  Env& env_;
  Replicator& replicator_;
};

}  // namespace dfs
