#pragma once
// Whether the cluster is there, and what it says of itself.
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

  Task<void> run();  // attaches, then asks each second for ever. Throws if the cluster refuses
  bool attached() const { return attached_; }
  bool ready() const;  // the name server has answered within the last seconds
  Task<void> whenReady();
  // Refuses (503) once the name server has been away for longer than the patience.
  Task<std::string> status();  // of Admin.status; refuses (503) within seconds
  Task<std::string> load();    // of Admin.load, likewise
  struct LockPage {
    std::vector<ListedLock> locks;
    bool isLast = false;
  };
  Task<LockPage> locks(uint64_t aboveIno);  // of Admin.locks, likewise
  Task<void> sampleTraffic();               // for ever
  std::vector<page::TrafficSample> traffic() const { return traffic_.samples(env_.clock.bootMs()); }

 private:
  template <typename T> Task<T> ask(kj::Function<kj::Promise<T>(schema::Admin::Client)> question);

  Env& env_;
  Vfs& vfs_;
  const uint64_t patienceMs_;
  LeaderLink admin_;
  bool attached_ = false;
  uint64_t heardMs_;  // or when this began
  Signal heard_;
  TrafficHistory traffic_;
};

}  // namespace dfs::gateway
