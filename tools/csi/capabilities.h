#pragma once
// The ways in which a volume can be used: as a file system, with any access mode, and with those
// mount options that cannot point the mount at another directory, cluster or file.
//
// Thread: any. Errors: INVALID_ARGUMENT if a capability is incomplete.

#include "tools/csi/methods.h"

#include <optional>

namespace dfs::csi {

// Both return an empty string if the capabilities are supported.
std::string whyUnsupported(const v1::VolumeCapability& capability);
std::string whyUnsupported(const google::protobuf::RepeatedPtrField<v1::VolumeCapability>& all);

std::string mountOptionsOf(const v1::VolumeCapability& capability);
// Returns the value for dfs-mount's --option.

std::optional<uint32_t> mountGroupOf(const v1::VolumeCapability& capability);
// Returns the pod's fsGroup, if it has one.

bool isReadOnly(const v1::VolumeCapability& capability);

}  // namespace dfs::csi
