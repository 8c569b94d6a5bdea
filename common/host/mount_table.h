#pragma once
// Parses the text of mountinfo and fstab. The only user of libmount.
//
// Thread: any.
// Invariant: no path in the text is accessed, because it may lead into a dead or hung mount. So
// paths are not canonicalized and tags (UUID=, LABEL=) are not resolved. libmount's cache and its
// mnt_table_find_* functions would do both.

#include "common/host/mounts.h"

#include <optional>

namespace dfs {

struct MountInfoEntry {
  int id = 0;
  int parent = 0;
  MountLine mount;
};
std::vector<MountInfoEntry> parseMountInfo(const std::string& text);  // skips malformed lines

struct FstabEntry {
  std::string source;
  std::string point;  // without a trailing slash
  std::string type;

  bool isDfs() const { return type == "dfs" || type == "fuse.dfs" || type == "fuseblk.dfs"; }
};
std::optional<FstabEntry> parseFstabLine(std::string line);
// Returns nothing for a comment, or for a line with fewer than three fields.

std::string escapeFstabField(const std::string& text);

}  // namespace dfs
