#pragma once
// What a setup asks of name servers, of the network and of a store's disk. Every call ends within seconds.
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
  uint64_t member = 0;     // of a name server
  Uuid uuid = {};          // of a store
  uint32_t node = 0;       // of a store
  bool lost = false;       // of a store: another has taken its place
  bool resyncing = false;  // of a name server
  // Of a store:
  std::string host = {};
  bool drained = false;
  std::string moving = {};        // progress, for people
  bool stuck = false;             // all that is left to move
  std::string storageClass = {};  // empty: not known
};

struct ClusterReport {
  // As one name server sees it.
  Uuid cluster;
  uint32_t leap = 0;
  uint64_t self = 1;
  SecurityMode security = SecurityMode::OPEN;
  bool serving = false;  // it is the leader; only then the rest is known
  std::vector<ListedDaemon> nameServers;
  std::vector<ListedDaemon> stores;
  std::set<std::string> storesApart;  // each cannot reach some other store
  bool hasChains = false;
  bool isReplicating = false;  // chains are getting replicas that they lack
  uint32_t replicas = 1;
  uint32_t voters = 1;
  uint32_t tolerates = 0;
};

class Probe {
 public:
  Probe();

  std::optional<ClusterReport> askMember(const std::string& address);
  std::optional<ClusterReport> askCluster(const std::vector<std::string>& addresses);
  // The leader, or if there is none any member. A restricted client learns only the name servers' names and addresses.
  const std::string& lastError() const { return lastError_; }
  // Why one of these two, or canCall(), has failed last.

  kj::AsyncIoContext& io() { return io_; }
  Env& env() { return real_.env; }  // authenticates as a machine of the cluster that was asked last

  bool canCall(const std::vector<std::string>& addresses);
  void checkPortFree(const std::string& listen);
  void checkOwnAddress(const std::string& listen, const std::string& advertised);
  // Listens for a moment, and throws unless a connection to `advertised` arrives here.

  bool storeServes(const std::string& address);
  void introduce(const std::string& member, const std::vector<std::string>& others);  // if it can
  bool reservePlace(const std::vector<std::string>& cluster, const std::string& name,
                    uint32_t membersMax);  // false only if the leader refuses

  std::string removeMember(const std::vector<std::string>& cluster, uint64_t member,
                           bool planOnly = false);
  std::string orderStore(const std::vector<std::string>& cluster, uint32_t node,
                         schema::Admin::Order order, bool planOnly = false);
  // Both return the leader's text, or throw it if that refuses.

  View view(const std::vector<std::string>& cluster);

  struct Identity {
    Uuid store;
    Uuid cluster;
  };
  Identity identityOfStore(const std::string& data);
  // Zero if there is none. The store may be running.

 private:
  ClusterReport stateAt(capnp::Capability::Client door);
  void forgetCluster();
  template <typename T> T await(kj::Promise<T> promise);
  template <typename Func> auto withLeader(const std::vector<std::string>& cluster, Func func);
  template <typename Func> bool succeeds(Func func);

  kj::AsyncIoContext io_;
  RealEnv real_;
  kj::Own<Network> plainNetwork_;
  Env plain_;  // for checks of the network alone
  std::string lastError_;
};

}  // namespace dfs
