#include "tools/csi/node.h"

#include "common/host/mounts.h"
#include "tools/csi/capabilities.h"

#include <climits>

namespace dfs::csi {
namespace {

std::string checkedPath(const std::string& path, const std::string& field) {
  requireArgument(path.starts_with('/') && path.size() < PATH_MAX && path.find('\0') == path.npos,
                  field + " must be an absolute path");
  return mountPath(path);
}

std::string checkedOptions(const v1::VolumeCapability& capability) {
  auto why = whyUnsupported(capability);
  if (!why.empty()) fail(grpc::FAILED_PRECONDITION, why);
  return mountOptionsOf(capability);
}

void setUsage(v1::VolumeUsage& usage, v1::VolumeUsage::Unit unit, uint64_t total, uint64_t unused,
              uint64_t available) {
  usage.set_unit(unit);
  usage.set_total(total);
  usage.set_available(available);
  usage.set_used(total - unused);
}

}  // namespace

Node::Node(std::string id, MountSettings settings, Methods& methods)
    : id_(kj::mv(id)), mounts_(kj::mv(settings)) {
  std::string service = "/csi.v1.Node/";
  methods.add(service + "NodeGetCapabilities", *this, &Node::getCapabilities);
  methods.add(service + "NodeGetInfo", *this, &Node::getInfo);
  methods.add(service + "NodeStageVolume", *this, &Node::stage);
  methods.add(service + "NodeUnstageVolume", *this, &Node::unstage);
  methods.add(service + "NodePublishVolume", *this, &Node::publish);
  methods.add(service + "NodeUnpublishVolume", *this, &Node::unpublish);
  methods.add(service + "NodeGetVolumeStats", *this, &Node::getStats);
}

Task<void> Node::runLocked(WorkerPool& pool, std::string key, std::function<void()> job) {
  auto lock = locks_.lock(key);
  co_await pool.run(kj::mv(job));
}

void Node::getCapabilities(const v1::Empty&, v1::NodeGetCapabilitiesResponse& response) {
  using Rpc = v1::NodeServiceCapability::RPC;
  for (auto type : {Rpc::STAGE_UNSTAGE_VOLUME, Rpc::GET_VOLUME_STATS, Rpc::VOLUME_CONDITION,
                    Rpc::VOLUME_MOUNT_GROUP}) {
    response.add_capabilities()->mutable_rpc()->set_type(type);
  }
}

void Node::getInfo(const v1::Empty&, v1::NodeGetInfoResponse& response) {
  response.set_node_id(id_);
}

kj::Promise<void> Node::stage(const v1::NodeStageVolumeRequest& request, v1::Empty&) {
  auto& id = request.volume_id();
  requireArgument(!id.empty(), "volume_id is required");
  auto path = checkedPath(request.staging_target_path(), "staging_target_path");
  auto options = checkedOptions(request.volume_capability());
  return runLocked(staging_, path,
                   [this, id, path, options]() { mounts_.stage(id, path, options); });
}

kj::Promise<void> Node::unstage(const v1::NodeUnstageVolumeRequest& request, v1::Empty&) {
  auto& id = request.volume_id();
  requireArgument(!id.empty(), "volume_id is required");
  auto path = checkedPath(request.staging_target_path(), "staging_target_path");
  return runLocked(staging_, path, [this, id, path]() { mounts_.unstage(id, path); });
}

Task<void> Node::publish(const v1::NodePublishVolumeRequest& request, v1::Empty&) {
  auto& id = request.volume_id();
  requireArgument(!id.empty(), "volume_id is required");
  auto path = checkedPath(request.target_path(), "target_path");
  auto options = checkedOptions(request.volume_capability());
  if (request.staging_target_path().empty()) {
    fail(grpc::FAILED_PRECONDITION, "staging_target_path is required");
  }
  auto staging = checkedPath(request.staging_target_path(), "staging_target_path");
  bool readOnly = request.readonly() || isReadOnly(request.volume_capability());
  auto group = mountGroupOf(request.volume_capability());
  if (readOnly) group.reset();
  // The kubelet does not stage a volume again when its mount has died. Checking first lets the pods
  // of one volume start at the same time.
  auto staged = binding_.run([this, id, staging]() { return mounts_.isServing(id, staging); });
  bool isStaged = co_await kj::mv(staged);
  auto restage = [this, id, staging, options]() { mounts_.stage(id, staging, options); };
  if (!isStaged) co_await runLocked(staging_, staging, restage);
  auto bind = [this, id, staging, path, readOnly, group]() {
    if (group) mounts_.share(id, staging, *group);
    mounts_.publish(id, staging, path, readOnly);
  };
  auto& pool = group ? sharing_ : binding_;
  co_await runLocked(pool, path, bind);
}

kj::Promise<void> Node::unpublish(const v1::NodeUnpublishVolumeRequest& request, v1::Empty&) {
  auto& id = request.volume_id();
  requireArgument(!id.empty(), "volume_id is required");
  auto path = checkedPath(request.target_path(), "target_path");
  return runLocked(binding_, path, [this, id, path]() { mounts_.unpublish(id, path); });
}

kj::Promise<void> Node::getStats(const v1::NodeGetVolumeStatsRequest& request,
                                 v1::NodeGetVolumeStatsResponse& response) {
  auto& id = request.volume_id();
  requireArgument(!id.empty(), "volume_id is required");
  requireArgument(!request.volume_path().empty(), "volume_path is required");
  auto path = mountPath(request.volume_path());
  return runLocked(statistics_, "the statistics of " + path, [this, id, path, &response]() {
    auto space = mounts_.usage(id, path);
    auto& condition = *response.mutable_volume_condition();
    condition.set_abnormal(!space);
    condition.set_message(space ? "mounted" : "the mount has ended; recreate the pod");
    // The kubelet ignores the condition in a response without usage.
    if (!space) space.emplace();
    setUsage(*response.add_usage(), v1::VolumeUsage::BYTES, space->f_blocks * space->f_frsize,
             space->f_bfree * space->f_frsize, space->f_bavail * space->f_frsize);
    setUsage(*response.add_usage(), v1::VolumeUsage::INODES, space->f_files, space->f_ffree,
             space->f_ffree);
  });
}

}  // namespace dfs::csi
