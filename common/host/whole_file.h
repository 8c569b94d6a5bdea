#pragma once
// Small files that are read and replaced as a whole.
//
// Thread: any; the calls block on the disk.

#include <string>

namespace dfs {

std::string readWholeFile(const std::string& path);  // empty if it cannot be opened

void replaceFile(const std::string& path, const std::string& text);
// Writes and syncs PATH.new, renames it, and syncs the directory. So after a power cut the file
// holds `text`, or is as it was before. Throws with a message for the user.

int syncDirectory(const std::string& path);
// Makes the creations, renames and removals in the directory durable. An empty path means the
// working directory. Returns 0 or the errno.

}  // namespace dfs
