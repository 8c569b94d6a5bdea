#pragma once
// Queries and edits of the text of fstab.
//
// Thread: any. Pure.
// Invariant: an edit keeps every other byte. libmount's writer would reformat the file and drop the
// lines that it cannot parse.

#include "common/host/mount_table.h"

namespace dfs {

inline constexpr const char* kFstab = "/etc/fstab";

std::vector<FstabEntry> fstabEntries(const std::string& text);
std::optional<FstabEntry> fstabEntryAt(const std::string& text, const std::string& point);

std::string withFstabEntry(std::string text, const FstabEntry& entry, const std::string& options);

std::string withFstabNameServers(const std::string& text, const std::string& point,
                                 const std::string& nameServers);
// Replaces what precedes ":/" in the source of each DFS entry for that mount point. With no name
// servers, comments these entries out.

}  // namespace dfs
