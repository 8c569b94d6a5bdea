#pragma once
// Small files that are replaced as a whole.
//
// Thread: the loop's. The disk outlives each call.

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>

namespace dfs {

Task<Errno> replaceFile(Disk& disk, std::string name, std::string draft, std::string contents);
// Writes the file `draft`, which must be in the same directory, and durably renames it to `name`. A
// crash or an error leaves the old contents or the new ones, and perhaps the draft. Fails with
// NO_SPACE or IO.

Task<Errno> overwriteRecord(Disk& disk, std::string name, kj::ArrayPtr<const kj::byte> record);
// Writes a record of at most one sector to the start of the file, and syncs the file but not its
// directory. The record is padded with zeros to a page, because btrfs keeps a shorter file in its
// metadata, and would need room for each overwrite (R5). Fails with NO_SPACE or IO.

}  // namespace dfs
