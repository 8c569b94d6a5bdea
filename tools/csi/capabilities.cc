#include "tools/csi/capabilities.h"

#include "common/text/mount_values.h"
#include "common/text/split.h"

#include <algorithm>
#include <charconv>

namespace dfs::csi {
namespace {

using AccessMode = v1::VolumeCapability::AccessMode;

constexpr const char* kAllowedOptions =
    "ro rw hard soft timeo= mem= cache= cache_size= snapdir= atime noatime relatime strictatime "
    "diratime nodiratime "
    "parallel_direct_writes recover recover= norecover notify notify= "
    "suid nosuid dev nodev exec noexec symfollow nosymfollow sync dirsync async";

}  // namespace

std::string whyUnsupported(const v1::VolumeCapability& capability) {
  auto mode = capability.access_mode().mode();
  requireArgument(mode != AccessMode::UNKNOWN && (capability.has_mount() || capability.has_block()),
                  "a volume capability with an access type and an access mode is required");
  if (capability.has_block()) return "block volumes are not supported";
  if (!AccessMode::Mode_IsValid(mode)) return "this access mode is not supported";
  auto& type = capability.mount().fs_type();
  if (!type.empty() && type != "dfs") return "the file system type must be dfs or empty";
  auto allowed = split(kAllowedOptions, ' ');
  for (auto& option : split(mountOptionsOf(capability), ',')) {
    auto name = option.substr(0, option.find('='));
    auto prefix = option.substr(0, name.size() + 1);
    if (std::find(allowed.begin(), allowed.end(), prefix) == allowed.end()) {
      return "a mount option is not supported; these are: " + std::string(kAllowedOptions);
    }
    if (option == name) continue;
    auto why = whyWrongMountValue(name, option.substr(prefix.size()));
    requireArgument(why.empty(), why);
  }
  return "";
}

std::string whyUnsupported(const google::protobuf::RepeatedPtrField<v1::VolumeCapability>& all) {
  for (auto& capability : all) {
    if (auto why = whyUnsupported(capability); !why.empty()) return why;
  }
  return "";
}

std::string mountOptionsOf(const v1::VolumeCapability& capability) {
  std::string options = "nosuid,nodev,recover";
  for (auto& flag : capability.mount().mount_flags()) options += "," + flag;
  return options;
}

std::optional<uint32_t> mountGroupOf(const v1::VolumeCapability& capability) {
  auto& text = capability.mount().volume_mount_group();
  if (text.empty()) return {};
  uint32_t group = UINT32_MAX;
  auto* end = text.data() + text.size();
  bool isNumber = std::from_chars(text.data(), end, group).ptr == end;
  requireArgument(isNumber && group != UINT32_MAX, "volume_mount_group must be a group's number");
  return group;
}

bool isReadOnly(const v1::VolumeCapability& capability) {
  auto mode = capability.access_mode().mode();
  return mode == AccessMode::SINGLE_NODE_READER_ONLY || mode == AccessMode::MULTI_NODE_READER_ONLY;
}

}  // namespace dfs::csi
