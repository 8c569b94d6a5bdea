#pragma once
// What a setup asks of name servers, of the network and of a store's disk. Every call ends within
// seconds.
//
// Thread: main's, which has no other loop. Owner: setUpMachine().

#include "common/base/identity.h"
#include "common/cluster/view.h"
#include "common/host/real_env.h"

#include <capnp/capability.h>
#include <rpc-schema/admin.capnp.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace dfs {

struct ListedDaemon {
  // A name server or store, as the leader lists it.
  std::string name;
  std::vector<std::string> addresses;
  bool online = false;
  uint64_t member = 0;     // Only for a name server.
  Uuid uuid = {};          // Only for a store.
  uint32_t node = 0;       // Only for a store.
  bool lost = false;       // Another store has taken this store's place.
  bool resyncing = false;  // Only for a name server.

  // Only for a store:
  std::string host = {};
  bool drained = false;
  std::string moving = {};        // The progress of moving its data, as text for people.
  bool stuck = false;             // All chains that have yet to move are stuck.
  std::string storageClass = {};  // Empty if it is not known.
};

struct ClusterReport {
  // The cluster as one name server sees it.
  Uuid cluster;
  uint32_t leap = 0;
  uint64_t self = 1;
  SecurityMode security = SecurityMode::OPEN;
  bool serving = false;
  // That name server is the leader. Only then are the following fields known.

  std::vector<ListedDaemon> nameServers;
  std::vector<ListedDaemon> stores;
  std::set<std::string> storesApart;  // The stores that cannot reach some other store.
  bool hasChains = false;
  bool isReplicating = false;  // Chains are getting replicas that they lack.
  uint32_t replicas = 1;
  uint32_t voters = 1;
  uint32_t tolerates = 0;
};

class Probe {
 public:
  Probe();

  std::optional<ClusterReport> askMember(const std::string& address);
  std::optional<ClusterReport> askCluster(const std::vector<std::string>& addresses);
  // Asks the leader, or any member if there is no leader. A restricted client learns only the name
  // servers' names and addresses.

  const std::string& lastError() const { return lastError_; }
  // Returns why askMember(), askCluster() or canCall() has failed last.

  kj::AsyncIoContext& io() { return io_; }
  Env& env() { return real_.env; }
  // The Env authenticates as a machine of the cluster that was asked last.

  bool canCall(const std::vector<std::string>& addresses);
  void checkPortFree(const std::string& listen);
  void checkOwnAddress(const std::string& listen, const std::string& advertised);
  // Listens for a moment, and throws unless a connection to `advertised` arrives here.

  bool storeServes(const std::string& address);
  void introduce(const std::string& member, const std::vector<std::string>& others);
  // Tells `member` at which addresses the other members may be now. Failures are ignored.

  bool reservePlace(const std::vector<std::string>& cluster, const std::string& name,
                    uint32_t membersMax);
  // Reserves a place in the group for a name server that is about to join. Returns false only if
  // the leader refuses.

  std::string removeMember(const std::vector<std::string>& cluster, uint64_t member,
                           bool planOnly = false);
  std::string orderStore(const std::vector<std::string>& cluster, uint32_t node,
                         schema::Admin::Order order, bool planOnly = false);
  // Both return the leader's message, or throw it if the leader refuses.

  View view(const std::vector<std::string>& cluster);

  struct Identity {
    Uuid store;
    Uuid cluster;
  };
  Identity identityOfStore(const std::string& data);
  // Returns zero ids if the directory holds no store. The store may be running.

 private:
  ClusterReport stateAt(capnp::Capability::Client door);
  void forgetCluster();
  template <typename T> T await(kj::Promise<T> promise);
  template <typename Func> auto withLeader(const std::vector<std::string>& cluster, Func func);
  template <typename Func> bool succeeds(Func func);

  kj::AsyncIoContext io_;
  RealEnv real_;
  kj::Own<Network> plainNetwork_;
  Env plain_;  // An Env without authentication, for checks of the network alone.
  std::string lastError_;
};

}  // namespace dfs
