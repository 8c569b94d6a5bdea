#include "fuse-client/paths/link_trust.h"

#include <sys/stat.h>

namespace dfs {

void LinkTrust::passDirectory(uint32_t owner, uint32_t mode) {
  // With an ACL, the group's bits are its mask.
  bool shared = (mode & (S_IWGRP | S_IWOTH)) != 0 && (mode & S_ISVTX) == 0;
  if (shared || !trusts(owner)) othersCanWrite_ = true;
}

bool LinkTrust::mayFollow(uint32_t owner, const std::string& target) {
  if (policy_ == LinkPolicy::ALL) return true;
  if (trusts(owner)) {
    bool leaves = target.starts_with('/') || ("/" + target + "/").find("/../") != std::string::npos;
    if (!leaves || !othersCanWrite_) return true;
  }
  if (policy_ == LinkPolicy::TRUSTED || !mayEndAt(owner)) return false;
  requiredOwner_ = owner;
  return true;
}

}  // namespace dfs
