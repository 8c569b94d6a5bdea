#pragma once
// Tracks whether the cluster is reachable, and fetches its status reports.
//
// Thread: the loop's. Owner: the gateway; the Vfs outlives it.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "fuse-client/vfs/vfs.h"
#include "tools/gateway/traffic_history.h"
#include "tools/status/lock_list.h"

namespace dfs::gateway {

class ClusterWatch {
 public:
  ClusterWatch(Env& env, Vfs& vfs, const std::vector<std::string>& nameservers, uint64_t patienceMs,
               GroupMemory memory = {});

  Task<void> run();
  // Attaches the Vfs, and then polls the name server each second, for ever. Throws if the cluster
  // refuses the gateway.

  bool attached() const { return attached_; }
  bool ready() const;  // The name server has answered within the last three seconds.
  Task<void> whenReady();
  // Refuses (503) once the name server has been unreachable for longer than the timeout,
  // `patienceMs`.

  Task<std::string> status();  // Returns the JSON of Admin.status, or refuses (503) within seconds.
  Task<std::string> load();    // The same for Admin.load.
  struct LockPage {
    std::vector<ListedLock> locks;
    bool isLast = false;
  };
  Task<LockPage> locks(uint64_t aboveIno);
  // Returns a page of Admin.locks, or refuses (503) within seconds.

  Task<void> sampleTraffic();  // Runs for ever.
  std::vector<page::TrafficSample> traffic() const { return traffic_.samples(env_.clock.bootMs()); }

 private:
  template <typename T> Task<T> ask(kj::Function<kj::Promise<T>(schema::Admin::Client)> question);

  Env& env_;
  Vfs& vfs_;
  const uint64_t patienceMs_;
  LeaderLink admin_;
  bool attached_ = false;
  uint64_t heardMs_;  // The time of the last answer, or else of construction.
  Signal heard_;
  TrafficHistory traffic_;
};

}  // namespace dfs::gateway
