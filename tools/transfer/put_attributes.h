#pragma once
// What `dfs put -p` keeps of a local file beside its contents, as `cp -a` does.
//
// Thread: the loop's; readXattrs() blocks, so it runs on a pool's. The arguments outlive the promise.

#include "tools/transfer/remote.h"

#include <sys/stat.h>

#include <map>
#include <string>

namespace dfs {

using LocalXattrs = std::map<std::string, std::string>;  // ACLs among them

LocalXattrs readXattrs(int fd);  // but those of this machine's policy or file system

struct LocalAttributes {
  struct stat info;
  LocalXattrs xattrs;
  uint32_t narrowedMode;  // for a copy that cannot have the same group or ACL (paths/rights.h)
};

Task<Attr> preserveAttributes(Remote& remote, Progress& progress, InodeId ino, std::string path,
                              LocalAttributes from);
// Owner and group where the user may give them, extended attributes, mode and times; ACLs if the
// group is the same. Says what the cluster refuses to root. Throws other errors, as said of `path`.
// REQUIRES: this command has made the inode.

}  // namespace dfs
