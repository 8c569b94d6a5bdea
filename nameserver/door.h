#pragma once
// The RPC endpoint (`door`) of a name server. Through it a connection gets the leader's services,
// the group's administration, or the interface for Raft peers.
//
// A member that does not lead answers NOT_LEADER, and its callers look for the leader themselves.
//
// Thread: the loop's. Owner: the connection, whose end detaches the sessions that came through it.
// Calls may outlive the name server.

#include "nameserver/member.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

struct Doors final : public kj::Refcounted {
  explicit Doors(Env& host) : env(host) {}

  Env& env;
  std::function<Member*()> member;
  // Returns null while the data on disk is being replaced, and after the name server has stopped.

  std::function<kj::Promise<GroupAnswer>()> recover;
  uint64_t connections = 0;

  schema::NameDoor::Client open(RpcCaller caller);
};

}  // namespace dfs
