#pragma once
// Detects that a store or client has seen a later log position (`Moment`) than this name server
// knows, which means that the metadata was restored from an older copy (N6).
//
// Thread: the loop's. Owner: the cluster.

#include "common/base/env.h"
#include "nameserver/cluster/cluster_state.h"

#include <kj/async.h>
#include <kj/debug.h>

namespace dfs {

class Witnesses {
 public:
  Witnesses(ClusterState& state, Clock& clock) : state_(state), clock_(clock) {}
  KJ_DISALLOW_COPY(Witnesses);

  bool admits(const Moment& heard) {
    // The cluster is split if the group that this one replaced was still active afterwards (N10).
    auto leap = state_.lastLeap();
    bool isSplit = heard.leap + 1 == leap.number && heard.activeMs > leap.ms;
    if (!isSplit && state_.knows(heard)) return true;
    KJ_LOG(WARNING,
           "a peer has seen newer metadata: this name server was restored from an older copy",
           heard.leap, heard.term, heard.index);
    if (outrun_.fulfiller->isWaiting()) outrun_.fulfiller->fulfill(kj::cp(heard));
    return false;
  }
  kj::Promise<Moment> outrun() { return kj::mv(outrun_.promise); }
  // Resolves with the position that the first such witness has seen. Call this only once.

  void noteClientChange() { hasChanges_ = true; }
  uint64_t activeMs() { return hasChanges_ ? clock_.wallTime().sec * 1000 : 0; }

 private:
  ClusterState& state_;
  Clock& clock_;
  bool hasChanges_ = false;
  kj::PromiseFulfillerPair<Moment> outrun_ = kj::newPromiseAndFulfiller<Moment>();
};

}  // namespace dfs
