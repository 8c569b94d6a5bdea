#pragma once
// A cluster of real processes on this machine, for trying DFS, developing and testing it.
//
// DIR/cluster.json says what there is (rewritten atomically after each change):
//   {"schema":1, "replicas":R,
//    "nameservers":[{"id":"name1","pid":..,"born":..,"address":"127.0.0.1:PORT","http":"127.0.0.1:PORT","data":DIR}],
//    "stores":[{...}], "mounts":[{"id":"mount1","pid":..,"born":..,"path":DIR}]}
// "closed":true marks a cluster that was created secure; its daemons get TCP addresses only. "keys" is the key directory, if it is not
// DIR/keys.
// A store has "class" and "host" if they were given. A name server has "joining":true until the group has admitted it.
// A pid of 0: it does not run. Addresses stay over restarts, unless something else has taken the port.
//
// Thread: main's, blocking. One command at a time for one DIR: a lock on DIR/lock.

#include "common/program/local_daemon.h"
#include "common/status/cluster.h"

#include <kj/io.h>
#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace dfs {

struct DevShape {
  uint32_t nameservers = 0;  // 0: as many as it has, or one
  uint32_t stores = 3;
  uint32_t mounts = 1;
  uint32_t replicas = 2;
  bool closed = false;
  std::vector<std::string> classes, hosts;  // for each store in turn, repeated as needed
};

class DevCluster {
 public:
  explicit DevCluster(const std::string& root);
  // Takes the lock, reads cluster.json if it is there.

  bool exists() const { return exists_; }
  void up(const DevShape& shape, bool shapeGiven);
  // Makes it, or starts again what does not run. Returns when every daemon is in and every mount answers.
  // Adds name servers if the shape has more.
  uint32_t replicas() const;  // the current count; the initial one if the name server is down
  void down();
  void kill(const std::string& id);    // SIGKILL
  void stop(const std::string& id);    // SIGSTOP
  void resume(const std::string& id);  // SIGCONT
  void start(const std::string& id, bool anew);
  // Again, if it does not run. anew: a store whose data is lost begins as a new one.
  std::string table();  // for a person

 private:
  using Json = nlohmann::json;

  void make(const DevShape& shape);
  Json newDaemon(const std::string& id);
  void requireSameStores(const DevShape& shape) const;
  void addNameServers(uint32_t count);
  void joinNameServers();
  status::Cluster leaderStatus() const;
  std::string leaderHttp() const;
  bool isClosed() const { return cluster_.value("closed", false); }
  std::string keyDirectory() const { return cluster_.value("keys", root_ + "/keys"); }
  std::string nameServerAddresses(const std::string& except = "") const;
  void addListeners(std::vector<std::string>& argv, const Json& member) const;
  void save();
  Json& member(const std::string& id);
  bool runs(const Json& member) const;
  LocalDaemon daemonOf(const Json& member) const;
  void run(Json& member, Argv argv);
  void launchNameServer(Json& member);
  void launchStore(Json& member);
  void launchMount(Json& member);
  std::string freeAddress();
  void launchAny(Json& member);
  void awaitServing();
  void awaitStarted(const Json& member);
  void awaitMount(const Json& member);
  void signal(const std::string& id, int number, const char* what);
  std::string unixAddress(const std::string& id) const {
    return "unix:" + run_ + "/" + id + ".sock";
  }

  std::string root_;
  std::string run_;
  kj::AutoCloseFd lock_;
  bool exists_ = false;
  bool creating_ = false;     // the cluster has not served yet
  bool interrupted_ = false;  // an earlier command was making it
  Json cluster_;
  std::vector<kj::AutoCloseFd> reservedPorts_;  // by this command
  std::map<std::string, LocalDaemon> started_;  // by this command
};

bool isMountPoint(const std::string& path);

}  // namespace dfs
