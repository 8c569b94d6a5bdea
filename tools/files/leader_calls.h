#pragma once
// The calls of schema::Admin that a verb on files needs beside its session.
//
// Thread: the loop's. Owner: the verb; it outlives its promises, and the Remote outlives it.
// Errors: thrown; unreachable after a few changes of the leader, denied if this machine's key does
// not allow the call.

#include "common/cluster/view.h"
#include "common/status/cluster.h"
#include "tools/transfer/remote.h"

#include <rpc-schema/admin.capnp.h>

namespace dfs {

class LeaderCalls {
 public:
  explicit LeaderCalls(Remote& remote)
      : env_(remote.env()), link_(remote.env(), remote.nameservers()) {}

  Task<void> backUp();  // of the metadata (H7); waits for as long as the leader answers

  struct Overview {
    View view;
    status::Cluster status;
  };
  Task<void> look(Overview& into);  // which outlives the promise

 private:
  using Call = kj::Function<kj::Promise<void>(schema::Admin::Client)>;
  Task<void> acrossFailovers(Call call);
  Task<void> callLeader(Call& call);
  Task<void> failWhenSilent(schema::Admin::Client admin);

  Env& env_;
  LeaderLink link_;
};

}  // namespace dfs
