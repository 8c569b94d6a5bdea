#pragma once
// Connections to the other storage daemons, by node.
//
// Thread: the loop's. Owner: Server, until the keeper's end. Invariant: addresses are those of the newest view, also while
// somebody waits for a connection: a daemon may come back at another one.

#include "common/async/task.h"
#include "common/net/peer.h"
#include "storaged/chain/view_keeper.h"

#include <map>

namespace dfs {

class Peers {
 public:
  Peers(Env& env, ViewKeeper& keeper);
  KJ_DISALLOW_COPY(Peers);

  Task<schema::StoreDoor::Client> door(NodeId node);
  Task<schema::BlockReplica::Client> replica(NodeId node);
  Task<schema::Fragments::Client> fragments(NodeId node);
  // All wait for the connection as long as it takes: the caller bounds it. DISCONNECTED: the view has
  // no such node.
  void silent(NodeId node);
  // It did not answer in time: the next use dials anew.
  bool takeFailedDial(NodeId node);
  // Whether somebody has asked for a connection since the last call, and not got it.

 private:
  struct Entry {
    kj::Own<Peer> peer;
    std::vector<std::string> addresses;  // of the peer
    uint64_t connection = 0;
    bool dialing = false;
    kj::Maybe<schema::BlockReplica::Client> replica;  // of that connection
    kj::Maybe<schema::Fragments::Client> fragments;   // likewise
  };

  Entry& connectedEntry(NodeId node);

  Env& env_;
  ViewKeeper& keeper_;
  std::map<NodeId, Entry> entries_;
};

}  // namespace dfs
