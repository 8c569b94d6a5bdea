#pragma once
// Small files that are replaced as a whole.
//
// Thread: the loop's. The disk outlives each call.

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>

namespace dfs {

Task<Errno> replaceFile(Disk& disk, std::string name, std::string draft, std::string contents);
// Writes `draft`, which is in the same directory, and renames it, durably. A crash or an error leaves the old contents or the new
// ones, and perhaps the draft. Err: NO_SPACE, IO.

Task<Errno> overwriteRecord(Disk& disk, std::string name, kj::ArrayPtr<const kj::byte> record);
// Writes a record of at most one sector to the start of that file, and syncs it, but not the directory. It is padded with zeros to a
// page: btrfs keeps a shorter file in its metadata, and would need room for each overwrite (R5). Err: NO_SPACE, IO.

}  // namespace dfs
