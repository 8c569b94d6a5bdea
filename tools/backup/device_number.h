#pragma once
// Gives a mount the same device number in every run (E10). restic stores that number with each
// file, so a new number makes it store all directories again.
//
// Linux gives a new FUSE mount the lowest free number. So unattached, empty tmpfs instances briefly
// occupy all numbers below the wanted one. The wanted numbers are too high to be in use otherwise.
// This is best effort: it needs root, and another mount may take the number first.
//
// Thread: any.

#include "common/base/ids.h"

#include <kj/io.h>

#include <string>
#include <vector>

namespace dfs {

uint32_t deviceMinorFor(InodeId directory, const std::string& jobName);
// Most pairs of jobs get different numbers, so they can run at the same time.

std::vector<kj::AutoCloseFd> occupyDevicesBelow(uint32_t deviceMinor);
// The numbers stay occupied while the returned descriptors are open.

}  // namespace dfs
