#pragma once
// CSI's Controller service: creates, expands, lists and deletes volumes and snapshots. It is a
// client of the cluster without a mount, and has no state of its own.
//
// Thread: the loop's. Owner: main(). Errors: the specification's codes, as in status.h.

#include "tools/csi/methods.h"
#include "tools/csi/operation_locks.h"
#include "tools/csi/volumes.h"

namespace dfs::csi {

class Controller {
 public:
  Controller(Env& env, const VfsOptions& client, std::string directory, Methods& methods);
  // Registers the service's methods in `methods`. They fail with UNAVAILABLE if the cluster does
  // not answer for client.softTimeoutMs.

  Task<void> run();
  // Runs the background work. It ends only by throwing, if the cluster refuses a session.

  kj::Promise<void> detach() { return vfs_->detach(); }

 private:
  void getCapabilities(const v1::Empty&, v1::ControllerGetCapabilitiesResponse&);
  Task<void> createVolume(const v1::CreateVolumeRequest&, v1::CreateVolumeResponse&);
  Task<void> deleteVolume(const v1::DeleteVolumeRequest&, v1::Empty&);
  Task<void> expandVolume(const v1::ControllerExpandVolumeRequest&,
                          v1::ControllerExpandVolumeResponse&);
  Task<void> validate(const v1::ValidateVolumeCapabilitiesRequest&,
                      v1::ValidateVolumeCapabilitiesResponse&);
  Task<void> listVolumes(const v1::ListVolumesRequest&, v1::ListVolumesResponse&);
  Task<void> getCapacity(const v1::GetCapacityRequest&, v1::GetCapacityResponse&);
  Task<void> createSnapshot(const v1::CreateSnapshotRequest&, v1::CreateSnapshotResponse&);
  Task<void> deleteSnapshot(const v1::DeleteSnapshotRequest&, v1::Empty&);
  Task<void> listSnapshots(const v1::ListSnapshotsRequest&, v1::ListSnapshotsResponse&);

  Task<uint64_t> provision(const v1::CreateVolumeRequest& request, VolumeSpec spec);
  // Creates the volume, and returns its size in bytes.

  Task<std::map<std::string, SnapshotInfo>> snapshotsById();

  kj::Own<Vfs> vfs_;
  TreeHost host_;
  VolumeDirectory directory_;
  Sweeper sweeper_;
  Volumes volumes_;
  OperationLocks locks_;  // The keys are "volume ID" and "snapshot ID".
};

}  // namespace dfs::csi
