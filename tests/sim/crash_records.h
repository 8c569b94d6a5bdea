#pragma once
// What client 0 of a cluster records for a successor, as a mount does with `-o recover`.
//
// Owner: a test; declare it before the cluster, which it must outlive.

#include "fuse-client/vfs/crash_state.h"
#include "tests/sim/sim_cluster.h"

#include <unistd.h>

namespace dfs {

class CrashRecords {
 public:
  void beginRecording(SimCluster& cluster) {
    cluster.done(10'000, cluster.client(0).vfs->detach());
    cluster.killClient(0);
    cluster.startClient(0, nullptr, Recorder(*table_));
    cluster.pass(2'000);
  }
  void crash(SimCluster& cluster, kj::FunctionParam<void()> meanwhile,
             const Unanswered& unanswered = {}) {
    // Kills the client, and starts its successor after `meanwhile`.
    capnp::MallocMessageBuilder message;
    auto state = message.initRoot<schema::ClientState>();
    state.setRoot(kRootInode.value);
    stateAfterCrash(RecoveryRecords(kj::AutoCloseFd(dup(table_->fd()))), unanswered, state);
    state.getSession().setRecoveries(1);
    cluster.killClient(0);
    meanwhile();
    table_ = kj::heap<RecoveryTable>();
    cluster.startClient(0, state.asReader(), Recorder(*table_));
  }

 private:
  kj::Own<RecoveryTable> table_ = kj::heap<RecoveryTable>();
};

}  // namespace dfs
