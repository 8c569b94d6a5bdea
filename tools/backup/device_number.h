#pragma once
// Gives a mount the same device number in every run (E10). restic stores that number with each
// file, so under a new one it stores all directories again.
//
// Linux gives a new FUSE mount the lowest free number. Unattached, empty tmpfs instances therefore
// occupy all below the wanted one for a moment. The wanted ones are too high to be taken otherwise.
// This is best effort: it needs root, and another mount may come first.
//
// Thread: any.

#include "common/base/ids.h"

#include <kj/io.h>

#include <string>
#include <vector>

namespace dfs {

uint32_t deviceMinorFor(InodeId directory, const std::string& jobName);
// Most pairs of jobs get different ones, so they can run at the same time.

std::vector<kj::AutoCloseFd> occupyDevicesBelow(uint32_t deviceMinor);  // while these are open

}  // namespace dfs
