#include "fuse-client/paths/link_trust.h"

#include <sys/stat.h>

namespace dfs {
namespace {

bool leadsDownwards(const std::string& target) {
  return !target.starts_with('/') && ("/" + target + "/").find("/../") == std::string::npos;
}

}  // namespace

bool linkCopyKeepsOwner(uint32_t copier, uint32_t owner, const std::string& target) {
  return copier == 0 && owner != 0 && !leadsDownwards(target);
}

void LinkTrust::passDirectory(uint32_t owner, uint32_t mode) {
  // With an ACL, the group's bits are its mask.
  bool shared = (mode & (S_IWGRP | S_IWOTH)) != 0 && (mode & S_ISVTX) == 0;
  if (shared || !trusts(owner)) othersCanWrite_ = true;
}

bool LinkTrust::mayFollow(uint32_t owner, const std::string& target) {
  if (policy_ == LinkPolicy::ALL) return true;
  if (trusts(owner) && (leadsDownwards(target) || !othersCanWrite_)) return true;
  if (policy_ == LinkPolicy::TRUSTED || !mayEndAt(owner)) return false;
  requiredOwner_ = owner;
  return true;
}

}  // namespace dfs
