#pragma once
// Makes client 0 of a cluster keep crash recovery records, as a mount does with `-o recover`, and
// restarts the client from them.
//
// Owner: a test; declare it before the cluster, which it must outlive.

#include "fuse-client/vfs/crash_state.h"
#include "tests/sim/sim_cluster.h"

#include <unistd.h>

namespace dfs {

inline kj::Own<RecoveryTable> succeed(RecoveryTable& table, const Unanswered& unanswered,
                                      schema::ClientState::Builder state) {
  // Fills `state` for the process that succeeds a crashed client, and returns the successor's
  // table. `table` must outlive the crashed client.
  state.setRoot(kRootInode.value);
  stateAfterCrash(RecoveryRecords(kj::AutoCloseFd(dup(table.fd()))), unanswered, state);
  state.getSession().setRecoveries(1);
  return kj::heap<RecoveryTable>(kj::AutoCloseFd(dup(table.journal().fd())));
}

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
    auto next = succeed(*table_, unanswered, state);
    cluster.killClient(0);
    meanwhile();
    table_ = kj::mv(next);
    cluster.startClient(0, state.asReader(), Recorder(*table_));
  }

 private:
  kj::Own<RecoveryTable> table_ = kj::heap<RecoveryTable>();
};

}  // namespace dfs
