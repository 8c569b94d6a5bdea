#pragma once
// What `dfs put -p` keeps of a local file beside its contents, as `cp -a` does.
//
// Thread: the loop's, except that readXattrs() blocks, and so runs on a worker thread. The
// arguments outlive the promise.

#include "tools/transfer/remote.h"

#include <sys/stat.h>

#include <map>
#include <string>

namespace dfs {

using LocalXattrs = std::map<std::string, std::string>;  // They include the ACLs.

LocalXattrs readXattrs(int fd);
// Omits the SELinux label, and the system.* attributes other than ACLs, which belong to this
// machine.

struct LocalAttributes {
  struct stat info;
  LocalXattrs xattrs;
  uint32_t narrowedMode;
  // The mode for a copy that cannot have the same group or ACL (paths/rights.h).
};

Task<Attr> preserveAttributes(Remote& remote, Progress& progress, InodeId ino, std::string path,
                              LocalAttributes from);
// Sets the owner and group where the user may give them, the extended attributes, the mode and the
// times. It sets ACLs only if the group is the same. It prints what the cluster refuses to root,
// and throws other errors with `path` in the message.
// REQUIRES: this command has created the inode.

}  // namespace dfs
