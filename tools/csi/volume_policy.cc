#include "tools/csi/volume_policy.h"

#include "common/base/limits.h"
#include "common/text/time_text.h"
#include "fuse-client/vfs/policies.h"
#include "tools/csi/status.h"

#include <algorithm>
#include <charconv>

namespace dfs::csi {
namespace {

Task<DirectoryPolicy> policyOver(Vfs& vfs, InodeId directory) {
  auto nearest = co_await vfs.policies().nearest(directory);
  co_return checked(kj::mv(nearest), "read the storage policy");
}

Task<PolicyOutlook> outlookOf(Vfs& vfs, InodeId directory, StoragePolicy policy, ColdRule cold) {
  // With the obstacle to either.
  auto answer = co_await vfs.policies().plan(directory, policy, cold);
  auto plan = checked(kj::mv(answer), "check the storage policy");
  if (plan.after.obstacle.empty() && plan.coldAfter.code != plan.coldBefore.code)
    plan.after.obstacle = plan.coldAfter.obstacle;
  co_return plan.after;
}

}  // namespace

bool applyPolicyParameter(const std::string& key, const std::string& value, PolicyRequest& to) {
  auto refusal = "parameter " + key + " cannot be '" + value + "'; use ";
  if (key == "class") {
    to.storageClass = parseClass(value);
    requireArgument(to.storageClass.has_value(), refusal + "ssd, hdd or auto");
    return true;
  }
  if (key == "cold") {
    to.cold.code = parseCold(value);
    requireArgument(to.cold.code.has_value(), refusal + "hdd, off, or a code from 2+1 to 8+3");
    return true;
  }
  if (key == "after") {
    to.cold.afterSec = parseDuration(value);
    requireArgument(to.cold.afterSec.has_value(), refusal + "a duration like 12h or 30d");
    return true;
  }
  if (key != "replicas") return false;
  uint8_t count = 0;
  const auto* end = value.data() + value.size();
  auto read = std::from_chars(value.data(), end, count);
  requireArgument(read.ec == std::errc() && read.ptr == end && count >= 1 && count <= kReplicasMax,
                  refusal + "a number from 1 to " + std::to_string(kReplicasMax));
  to.replicas = count;
  return true;
}

Task<void> applyPolicy(Tree& tree, InodeId directory, PolicyRequest request) {
  if (request.isEmpty()) co_return;
  auto enclosing = co_await policyOver(tree.vfs(), directory);
  auto policy = request.over(enclosing.policy);
  auto cold = request.cold.over(enclosing.cold);
  requireArgument(cold || !request.cold.afterSec, "parameter after needs parameter cold");
  auto err =
      co_await tree.vfs().policies().set(directory, policy, std::nullopt, tree.caller(), {cold});
  if (err == Errno::RANGE) {
    auto outlook = co_await outlookOf(tree.vfs(), directory, policy, cold);
    fail(grpc::RESOURCE_EXHAUSTED,
         "the stores cannot meet the parameters replicas, class and cold: " + outlook.obstacle);
  }
  check(err, "set the storage policy");
}

Task<bool> hasPolicy(Vfs& vfs, InodeId directory, PolicyRequest request) {
  auto nearest = co_await policyOver(vfs, directory);
  if (nearest.directory != directory) co_return request.isEmpty();
  co_return !request.isEmpty() && request.over(nearest.policy) == nearest.policy &&
      request.cold.over(nearest.cold) == nearest.cold;
}

Task<uint64_t> bytesFreeFor(Vfs& vfs, InodeId parent, PolicyRequest request) {
  auto space = co_await vfs.statfs(parent);
  check(space.err(), "read the free space");
  if (request.isEmpty()) co_return space->bytesFree;
  auto enclosing = co_await policyOver(vfs, parent);
  auto outlook = co_await outlookOf(vfs, parent, request.over(enclosing.policy),
                                    request.cold.over(enclosing.cold));
  if (!outlook.obstacle.empty()) co_return 0;
  co_return space->quota ? std::min(outlook.bytesFree, space->bytesInQuota) : outlook.bytesFree;
}

}  // namespace dfs::csi
