#pragma once
// Replacing a file of this machine by the rules of IfTaken::UPDATE (fuse-client/paths/new_file.h).
//
// Thread: any; the calls block. Errors are the host's errno, or 0.

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>

namespace dfs {

std::optional<struct stat> regularFileAt(const std::string& path);  // a link is not followed

int mayReplaceLocal(const std::string& path, const struct stat& old);

int inheritLocalRights(int fd, const std::string& path, const struct stat& old,
                       std::optional<uint32_t> mode);
// Gives the open file the old one's owner, group, mode and access list, and those extended
// attributes that this user can copy. mode: as in Finishing. EPERM: he cannot give it that owner or group.

int overwriteLocal(int fd, const std::string& path);
// Copies the open file's contents into the old one and syncs it. A failure leaves that incomplete.

}  // namespace dfs
