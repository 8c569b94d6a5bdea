#pragma once
// Whether anybody has seen a later moment of the cluster's history than this name server knows (N6).
//
// Thread: the loop's. Owner: the cluster.

#include "nameserver/cluster/cluster_state.h"

#include <kj/async.h>
#include <kj/debug.h>

namespace dfs {

class Witnesses {
 public:
  explicit Witnesses(ClusterState& state) : state_(state) {}
  KJ_DISALLOW_COPY(Witnesses);

  bool admits(const Moment& heard) {
    if (state_.knows(heard)) return true;
    KJ_LOG(WARNING,
           "a peer has seen newer metadata: this name server was restored from an older copy",
           heard.leap, heard.term, heard.index);
    if (outrun_.fulfiller->isWaiting()) outrun_.fulfiller->fulfill(kj::cp(heard));
    return false;
  }
  kj::Promise<Moment> outrun() { return kj::mv(outrun_.promise); }
  // Once. With what this witness has seen.

 private:
  ClusterState& state_;
  kj::PromiseFulfillerPair<Moment> outrun_ = kj::newPromiseAndFulfiller<Moment>();
};

}  // namespace dfs
