#pragma once
// Connections to the storage daemons: directly, or by way of another daemon while that does not work.
//
// A client may be cut off from one daemon that all others reach. The name server sees it well, so its chains stay as they are, and
// every write that begins there would wait for ever. So another daemon is asked for that one's door, and passes the calls on.
//
// Thread: the loop's. Owner: StoreCalls; Session outlives it. One entry for each daemon ever asked.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/net/peer.h"
#include "fuse-client/remote/session.h"

#include <rpc-schema/storage.capnp.h>

#include <map>

namespace dfs {

class StoreDoors final {
 public:
  StoreDoors(Env& env, Session& session);
  ~StoreDoors() noexcept(false);
  KJ_DISALLOW_COPY(StoreDoors);

  kj::Promise<schema::StorageDaemon::Client> storage(NodeId node, bool bulk);
  // Waits as long as it takes: the caller bounds it. `bulk`: large transfers have a connection of their own.
  kj::Maybe<schema::StorageDaemon::Client> connectedStorage(NodeId node, bool bulk);
  // The same without waiting. Null unless the daemon is connected directly.
  static constexpr uint64_t kPingAfterMs = 4'000;  // a call that takes so long makes us ask
  Task<void> watchSilence(NodeId node, bool bulk);
  // Beside a call: breaks with DISCONNECTED when the daemon does not even answer a ping. A call may
  // take long (a sync of much data, a chain that waits); silence is something else.

 private:
  struct Entry;
  using Door = schema::StoreDoor::Client;

  Entry& entry(NodeId node);
  kj::Promise<schema::StorageDaemon::Client> open(NodeId node, bool bulk);
  kj::Promise<Door> reach(NodeId node, bool bulk);
  Task<Door> reachSomehow(NodeId node, bool bulk);
  Task<void> followView();
  Task<void> keepDetour(NodeId node);
  Task<void> findDetour(NodeId node, uint64_t round);
  kj::Promise<bool> answers(kj::Promise<Door> door, uint64_t ms);

  Env& env_;
  Session& session_;
  std::map<NodeId, kj::Own<Entry>> entries_;
  BackgroundTasks tasks_{"looking for a route to a store failed"};
};

}  // namespace dfs
