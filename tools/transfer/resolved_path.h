#pragma once
// A local path that other users cannot redirect while root uses it.
//
// For root, the path is resolved name by name under the rule of link_trust.h, and the result is
// kept open. For other users it stays as it is.
//
// Thread: any; the calls block.
// Errors: thrown as failCommand() does, with "denied" for a link that is not trusted.

#include "fuse-client/paths/link_trust.h"

#include <kj/io.h>

#include <string>

namespace dfs {

class ResolvedPath {
 public:
  explicit ResolvedPath(const std::string& path, LinkPolicy policy = LinkPolicy::TRUSTED);
  // An empty path means the working directory. If the path does not exist, system calls on get()
  // fail with ENOENT.

  const char* get() const { return path_.c_str(); }  // Valid for as long as this object lives.
  std::string child(const std::string& name) const { return path_ + "/" + name; }

 private:
  kj::AutoCloseFd fd_;
  std::string path_;
};

std::string behindLinks(const std::string& path);
// Returns the real path of the file that `path` names, or `path` itself if there is no such file.

void refuseUntrustedLink(const std::string& link, const std::string& target);
// The check to pass to mountPath(). REQUIRES: `link` is absolute, with no other link in it.

}  // namespace dfs
