#pragma once
// Small files that are read and replaced as a whole.
//
// Thread: any; the calls block on the disk.

#include <string>

namespace dfs {

std::string readWholeFile(const std::string& path);  // empty if it cannot be opened

void replaceFile(const std::string& path, const std::string& text);
// After a power cut it holds this, or what it held before (or is not there): written as PATH.new and synced, renamed, the directory
// synced. Throws with a sentence.

int syncDirectory(const std::string& path);
// Names that were made, renamed or removed in it are so after a power cut too. "": the working directory. 0, or the errno.

}  // namespace dfs
