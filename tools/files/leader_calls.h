#pragma once
// The calls of schema::Admin that a subcommand on files needs beside its session.
//
// Thread: the loop's.
// Owner: the subcommand. The object outlives its promises, and the Remote outlives the object.
// Errors: thrown, with "unreachable" after a few changes of the leader, and "denied" if this
// machine's key does not allow the call.

#include "common/cluster/view.h"
#include "common/status/cluster.h"
#include "tools/transfer/remote.h"

#include <rpc-schema/admin.capnp.h>

namespace dfs {

class LeaderCalls {
 public:
  explicit LeaderCalls(Remote& remote)
      : env_(remote.env()), link_(remote.env(), remote.nameservers()) {}

  Task<void> backUp();
  // Backs up the metadata (H7). It waits for as long as the leader keeps answering.

  struct Overview {
    View view;
    status::Cluster status;
  };
  Task<void> look(Overview& into);  // REQUIRES: `into` outlives the promise.

 private:
  using Call = kj::Function<kj::Promise<void>(schema::Admin::Client)>;
  Task<void> acrossFailovers(Call call);
  Task<void> callLeader(Call& call);
  Task<void> failWhenSilent(schema::Admin::Client admin);

  Env& env_;
  LeaderLink link_;
};

}  // namespace dfs
