#pragma once
// CSI's Node service: mounts volumes for the kubelet. It has no session with the cluster, and no
// mount depends on it, so it can be killed or replaced at any time.
//
// Thread: the loop's; the work runs on worker threads. Owner: main().
// Errors: the specification's codes, as in status.h.

#include "common/async/worker_pool.h"
#include "tools/csi/methods.h"
#include "tools/csi/operation_locks.h"
#include "tools/csi/volume_mounts.h"

namespace dfs::csi {

class Node {
 public:
  Node(std::string id, MountSettings settings, Methods& methods);
  // Registers the service's methods in `methods`.

 private:
  void getCapabilities(const v1::Empty&, v1::NodeGetCapabilitiesResponse&);
  void getInfo(const v1::Empty&, v1::NodeGetInfoResponse&);
  kj::Promise<void> stage(const v1::NodeStageVolumeRequest&, v1::Empty&);
  kj::Promise<void> unstage(const v1::NodeUnstageVolumeRequest&, v1::Empty&);
  Task<void> publish(const v1::NodePublishVolumeRequest&, v1::Empty&);
  kj::Promise<void> unpublish(const v1::NodeUnpublishVolumeRequest&, v1::Empty&);
  kj::Promise<void> getStats(const v1::NodeGetVolumeStatsRequest&, v1::NodeGetVolumeStatsResponse&);

  Task<void> runLocked(WorkerPool& pool, std::string key, std::function<void()> job);

  const std::string id_;
  const VolumeMounts mounts_;
  OperationLocks locks_;  // The keys are paths.

  // The pools are separate, so that calls that wait for servers cannot delay those that need none.
  WorkerPool staging_{8, "staging"};
  WorkerPool binding_{4, "binding"};
  WorkerPool sharing_{8, "sharing"};  // For bind mounts that first apply an fsGroup.
  WorkerPool statistics_{2, "statistics"};
};

}  // namespace dfs::csi
