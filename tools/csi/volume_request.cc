#include "tools/csi/volume_request.h"

#include "common/base/limits.h"
#include "tools/csi/capabilities.h"
#include "tools/csi/ids.h"

#include <charconv>

namespace dfs::csi {
namespace {

constexpr uint64_t kDefaultVolumeBytes = 1u << 30;

void applyParameter(const std::string& key, const std::string& value, VolumeSpec& spec) {
  auto number = [&key, &value](int base, uint64_t max) {
    uint64_t result = 0;
    auto* end = value.data() + value.size();
    auto read = std::from_chars(value.data(), end, result, base);
    requireArgument(read.ec == std::errc() && read.ptr == end && result <= max,
                    "parameter " + key + " cannot be '" + value + "'");
    return result;
  };
  if (key == "mode") {
    spec.mode = number(8, 07777);
  } else if (key == "uid") {
    spec.uid = number(10, UINT32_MAX - 1);
  } else if (key == "gid") {
    spec.gid = number(10, UINT32_MAX - 1);
  } else if (key == "inodes") {
    spec.limit.inodes = number(10, kQuotaLimitMax);
  } else if (!applyPolicyParameter(key, value, spec.policy)) {
    requireArgument(key.starts_with("csi.storage.k8s.io/"),
                    "unknown parameter " + key +
                        "; there are mode, uid, gid, inodes, replicas, class, cold and after");
  }
}

std::string sourceOf(const v1::CreateVolumeRequest& request) {
  if (!request.has_volume_content_source()) return "nothing";
  auto& source = request.volume_content_source();
  auto& id = source.has_volume() ? source.volume().volume_id() : source.snapshot().snapshot_id();
  requireArgument(!id.empty(), "the content source needs the id of a volume or a snapshot");
  return (source.has_volume() ? "volume " : "snapshot ") + id;
}

}  // namespace

VolumeSpec specOf(const v1::CreateVolumeRequest& request) {
  requireArgument(!request.name().empty(), "name is required");
  requireArgument(!request.volume_capabilities().empty(), "volume_capabilities is required");
  auto why = whyUnsupported(request.volume_capabilities());
  requireArgument(why.empty(), why);
  checkRange(request.capacity_range());
  VolumeSpec spec{.id = idOfName(request.name()), .source = sourceOf(request)};
  for (auto& parameter : request.parameters())
    applyParameter(parameter.first, parameter.second, spec);
  return spec;
}

void checkRange(const v1::CapacityRange& range) {
  requireArgument(range.required_bytes() >= 0 && range.limit_bytes() >= 0, "a size is negative");
  requireArgument(isInRange(range.required_bytes(), range), "required_bytes exceeds limit_bytes");
}

bool isInRange(uint64_t bytes, const v1::CapacityRange& range) {
  auto size = static_cast<int64_t>(bytes);
  return size >= range.required_bytes() &&
         (range.limit_bytes() == 0 || size <= range.limit_bytes());
}

uint64_t sizeFor(const v1::CapacityRange& range, uint64_t sourceBytes) {
  uint64_t bytes = range.required_bytes();
  if (bytes == 0) bytes = std::max(kDefaultVolumeBytes, sourceBytes);
  if (!isInRange(bytes, range)) bytes = range.limit_bytes();
  if (bytes < sourceBytes) {
    fail(grpc::OUT_OF_RANGE,
         "the source needs a volume of " + std::to_string(sourceBytes) + " bytes");
  }
  return bytes;
}

}  // namespace dfs::csi
