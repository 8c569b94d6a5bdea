#pragma once
// What a request for a volume means: the parameters of its StorageClass, and its size.
//
// Thread: any. Errors: INVALID_ARGUMENT, unless noted.

#include "tools/csi/methods.h"
#include "tools/csi/volumes.h"

namespace dfs::csi {

VolumeSpec specOf(const v1::CreateVolumeRequest& request);
// Validates the whole request. Leaves the size, fromSnapshot and fromVolume unset, because they
// depend on the cluster.

void checkRange(const v1::CapacityRange& range);
bool isInRange(uint64_t bytes, const v1::CapacityRange& range);
uint64_t sizeFor(const v1::CapacityRange& range, uint64_t sourceBytes);
// Returns the required size, or a default within the range if none is required. Fails with
// OUT_OF_RANGE if the result would be less than `sourceBytes`.

}  // namespace dfs::csi
