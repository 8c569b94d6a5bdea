#include "tools/csi/controller.h"

#include "tools/csi/capabilities.h"
#include "tools/csi/ids.h"
#include "tools/csi/volume_request.h"

namespace dfs::csi {
namespace {

// A page token is this and the first id of the page, so changes between pages skip no entry.
constexpr std::string_view kTokenPrefix = "from:";
constexpr int kPageEntriesMax = 10'000;  // below the 4 MiB that clients accept

struct PageRequest {
  PageRequest(int maxEntries, const std::string& token)
      : entriesMax(maxEntries == 0 ? kPageEntriesMax : std::min(maxEntries, kPageEntriesMax)) {
    requireArgument(maxEntries >= 0, "max_entries is negative");
    if (token.starts_with(kTokenPrefix)) firstId = token.substr(kTokenPrefix.size());
    if (!token.empty() && !isId(firstId)) fail(grpc::ABORTED, "starting_token is not valid");
  }

  int entriesMax;
  std::string firstId;
};

void describeSnapshot(const std::string& id, const std::string& volume, const SnapshotInfo& info,
                      v1::Snapshot& to) {
  to.set_snapshot_id(id);
  to.set_source_volume_id(volume);
  // No size_bytes: tools would give a restored volume exactly that size, and it would be full.
  to.mutable_creation_time()->set_seconds(info.created.sec);
  to.mutable_creation_time()->set_nanos(info.created.nsec);
  to.set_ready_to_use(true);
}

}  // namespace

Controller::Controller(Env& env, const VfsOptions& client, std::string directory, Methods& methods)
    : vfs_(newVfs(env, client)),
      host_(env, *vfs_),
      directory_(host_, kj::mv(directory), client.softTimeoutMs),
      sweeper_(directory_),
      volumes_(directory_, sweeper_) {
  std::string service = "/csi.v1.Controller/";
  methods.add(service + "ControllerGetCapabilities", *this, &Controller::getCapabilities);
  methods.add(service + "CreateVolume", *this, &Controller::createVolume);
  methods.add(service + "DeleteVolume", *this, &Controller::deleteVolume);
  methods.add(service + "ControllerExpandVolume", *this, &Controller::expandVolume);
  methods.add(service + "ValidateVolumeCapabilities", *this, &Controller::validate);
  methods.add(service + "ListVolumes", *this, &Controller::listVolumes);
  methods.add(service + "GetCapacity", *this, &Controller::getCapacity);
  methods.add(service + "CreateSnapshot", *this, &Controller::createSnapshot);
  methods.add(service + "DeleteSnapshot", *this, &Controller::deleteSnapshot);
  methods.add(service + "ListSnapshots", *this, &Controller::listSnapshots);
}

Task<void> Controller::run() {
  co_await directory_.attached();
  KJ_LOG(INFO, "connected to the cluster");
  co_await sweeper_.run();
}

void Controller::getCapabilities(const v1::Empty&,
                                 v1::ControllerGetCapabilitiesResponse& response) {
  using Rpc = v1::ControllerServiceCapability::RPC;
  for (auto type :
       {Rpc::CREATE_DELETE_VOLUME, Rpc::LIST_VOLUMES, Rpc::GET_CAPACITY,
        Rpc::CREATE_DELETE_SNAPSHOT, Rpc::LIST_SNAPSHOTS, Rpc::CLONE_VOLUME, Rpc::EXPAND_VOLUME}) {
    response.add_capabilities()->mutable_rpc()->set_type(type);
  }
}

// --- volumes ---

Task<void> Controller::createVolume(const v1::CreateVolumeRequest& request,
                                    v1::CreateVolumeResponse& response) {
  auto spec = specOf(request);
  auto lock = locks_.lock("volume " + spec.id);
  auto& volume = *response.mutable_volume();
  volume.set_volume_id(spec.id);
  if (request.has_volume_content_source()) {
    *volume.mutable_content_source() = request.volume_content_source();
  }
  auto existing = co_await volumes_.find(spec.id);
  if (!existing) {
    auto bytes = co_await provision(request, spec);
    volume.set_capacity_bytes(bytes);
    co_return;
  }
  if (!isInRange(existing->limit.bytes, request.capacity_range()) ||
      existing->limit.inodes != spec.limit.inodes || existing->source != spec.source) {
    fail(grpc::ALREADY_EXISTS, "volume " + spec.id + " exists with another size or source");
  }
  bool isSame = co_await hasPolicy(*vfs_, existing->root->ino, spec.policy);
  if (!isSame)
    fail(grpc::ALREADY_EXISTS, "volume " + spec.id + " exists with another storage policy");
  volume.set_capacity_bytes(existing->limit.bytes);
  co_await directory_.sync();  // an earlier call may have timed out before this step
}

Task<uint64_t> Controller::provision(const v1::CreateVolumeRequest& request, VolumeSpec spec) {
  if (spec.source == "volume " + spec.id) fail(grpc::NOT_FOUND, "there is no " + spec.source);
  auto lock = locks_.lock(spec.source, OperationLocks::SHARED);
  auto& source = request.volume_content_source();
  uint64_t sourceBytes = 0;
  if (source.has_volume()) {
    auto original = co_await volumes_.get(source.volume().volume_id());
    spec.fromVolume = original.root;
    sourceBytes = original.limit.bytes;
  } else if (source.has_snapshot()) {
    auto snapshots = co_await snapshotsById();
    auto found = snapshots.find(source.snapshot().snapshot_id());
    if (found == snapshots.end()) fail(grpc::NOT_FOUND, "there is no " + spec.source);
    spec.fromSnapshot = found->second;
    sourceBytes = found->second.size.bytes;
  }
  spec.limit.bytes = sizeFor(request.capacity_range(), sourceBytes);
  co_await volumes_.create(spec);
  co_return spec.limit.bytes;
}

Task<void> Controller::deleteVolume(const v1::DeleteVolumeRequest& request, v1::Empty&) {
  requireArgument(!request.volume_id().empty(), "volume_id is required");
  auto lock = locks_.lock("volume " + request.volume_id());
  co_await volumes_.remove(request.volume_id());
}

Task<void> Controller::expandVolume(const v1::ControllerExpandVolumeRequest& request,
                                    v1::ControllerExpandVolumeResponse& response) {
  auto& range = request.capacity_range();
  requireArgument(!request.volume_id().empty(), "volume_id is required");
  requireArgument(range.required_bytes() != 0 || range.limit_bytes() != 0,
                  "capacity_range is required");
  checkRange(range);
  auto lock = locks_.lock("volume " + request.volume_id());
  auto volume = co_await volumes_.get(request.volume_id());
  auto limit = volume.limit;
  limit.bytes = std::max<uint64_t>(limit.bytes, range.required_bytes());
  if (!isInRange(limit.bytes, range)) fail(grpc::OUT_OF_RANGE, "a volume cannot shrink");
  if (limit != volume.limit) co_await volumes_.setLimit(volume.root, limit);
  response.set_capacity_bytes(limit.bytes);
}

Task<void> Controller::validate(const v1::ValidateVolumeCapabilitiesRequest& request,
                                v1::ValidateVolumeCapabilitiesResponse& response) {
  requireArgument(!request.volume_id().empty(), "volume_id is required");
  requireArgument(!request.volume_capabilities().empty(), "volume_capabilities is required");
  response.set_message(whyUnsupported(request.volume_capabilities()));
  co_await volumes_.get(request.volume_id());
  if (response.message().empty()) {
    *response.mutable_confirmed()->mutable_volume_capabilities() = request.volume_capabilities();
  }
}

Task<void> Controller::listVolumes(const v1::ListVolumesRequest& request,
                                   v1::ListVolumesResponse& response) {
  PageRequest page(request.max_entries(), request.starting_token());
  auto ids = co_await directory_.names("");
  for (auto& id : ids) {
    if (id < page.firstId) continue;
    auto volume = co_await volumes_.find(id);
    if (!volume) continue;
    if (response.entries_size() == page.entriesMax) {
      response.set_next_token(std::string(kTokenPrefix) + id);
      break;
    }
    auto& entry = *response.add_entries()->mutable_volume();
    entry.set_volume_id(id);
    entry.set_capacity_bytes(volume->limit.bytes);
  }
}

Task<void> Controller::getCapacity(const v1::GetCapacityRequest& request,
                                   v1::GetCapacityResponse& response) {
  // The provisioner asks without an access mode, so whyUnsupported() would refuse it.
  for (auto& capability : request.volume_capabilities()) {
    if (capability.has_block()) co_return;
  }
  PolicyRequest policy;
  for (const auto& parameter : request.parameters())
    applyPolicyParameter(parameter.first, parameter.second, policy);
  auto directory = co_await directory_.open();
  auto bytes = co_await bytesFreeFor(*vfs_, directory->ino, policy);
  response.set_available_capacity(static_cast<int64_t>(bytes));
}

// --- snapshots ---

Task<std::map<std::string, SnapshotInfo>> Controller::snapshotsById() {
  auto all = co_await directory_.snapshots(kSnapshotPrefix);
  std::map<std::string, SnapshotInfo> byId;
  for (auto& snapshot : all) {
    if (isId(snapshot.name) && isId(snapshot.path)) byId.emplace(snapshot.name, snapshot);
  }
  co_return byId;
}

Task<void> Controller::createSnapshot(const v1::CreateSnapshotRequest& request,
                                      v1::CreateSnapshotResponse& response) {
  auto& volumeId = request.source_volume_id();
  requireArgument(!request.name().empty(), "name is required");
  requireArgument(!volumeId.empty(), "source_volume_id is required");
  auto id = idOfName(request.name());
  auto lock = locks_.lock("snapshot " + id);
  auto volumeLock = locks_.lock("volume " + volumeId, OperationLocks::SHARED);
  auto snapshots = co_await snapshotsById();
  if (!snapshots.contains(id)) {
    auto volume = co_await volumes_.get(volumeId);
    auto taken = co_await volumes_.takeSnapshot(volume.root, std::string(kSnapshotPrefix) + id);
    snapshots[id] = taken;
    KJ_LOG(INFO, "snapshot created", id.c_str(), volumeId.c_str());
  } else if (snapshots[id].path != volumeId) {
    fail(grpc::ALREADY_EXISTS, "snapshot " + id + " exists, and is of another volume");
  }
  describeSnapshot(id, volumeId, snapshots[id], *response.mutable_snapshot());
}

Task<void> Controller::deleteSnapshot(const v1::DeleteSnapshotRequest& request, v1::Empty&) {
  auto& id = request.snapshot_id();
  requireArgument(!id.empty(), "snapshot_id is required");
  auto lock = locks_.lock("snapshot " + id);
  auto snapshots = co_await snapshotsById();
  if (!snapshots.contains(id)) co_return;
  auto err = co_await vfs_->snapshots().remove(snapshots[id].id, directory_.tree().caller());
  if (err == Errno::BUSY) fail(grpc::FAILED_PRECONDITION, "snapshot " + id + " is held or in use");
  check(err, "remove the snapshot");
  KJ_LOG(INFO, "snapshot deleted", id.c_str());
}

Task<void> Controller::listSnapshots(const v1::ListSnapshotsRequest& request,
                                     v1::ListSnapshotsResponse& response) {
  PageRequest page(request.max_entries(), request.starting_token());
  auto snapshots = co_await snapshotsById();
  for (auto& [id, snapshot] : snapshots) {
    if (id < page.firstId) continue;
    if (!request.snapshot_id().empty() && request.snapshot_id() != id) continue;
    if (!request.source_volume_id().empty() && request.source_volume_id() != snapshot.path)
      continue;
    if (response.entries_size() == page.entriesMax) {
      response.set_next_token(std::string(kTokenPrefix) + id);
      break;
    }
    describeSnapshot(id, snapshot.path, snapshot, *response.add_entries()->mutable_snapshot());
  }
}

}  // namespace dfs::csi
