#pragma once
// Replacing a file of this machine by the rules of IfTaken::UPDATE (fuse-client/paths/new_file.h).
//
// Thread: any; the calls block. Errors are the host's errno, or 0.

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>

namespace dfs {

std::optional<struct stat> regularFileAt(const std::string& path);  // Does not follow a link.

int mayReplaceLocal(const std::string& path, const struct stat& old);

int inheritLocalRights(int fd, const std::string& path, const struct stat& old,
                       std::optional<uint32_t> mode);
// Gives the open file the old file's owner, group, mode and ACL, and those extended attributes that
// this user can copy. `mode` has the meaning of Finishing::mode. Fails with EPERM if the user
// cannot give the file that owner or group.

int overwriteLocal(int fd, const std::string& path);
// Copies the open file's contents into the old file at `path`, and syncs that. A failure leaves the
// old file incomplete.

}  // namespace dfs
