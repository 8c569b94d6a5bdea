#pragma once
// Decides which symbolic links on a path a privileged user may follow, so that nobody else can
// redirect the command. The same rule applies in a cluster and on the local machine.
//
// Thread: any; a value, for one walk.
// A link is trusted if it belongs to that user or to root. But others can move such a link if they
// can write to a directory above it, and then it is trusted only if it leads downwards.

#include "common/base/outcome.h"

#include <optional>
#include <string>

namespace dfs {

inline constexpr Errno kRedirected = Errno::REFUSED;
inline constexpr const char* kRedirectedText =
    "a symbolic link or another user's directory on this path could redirect the operation; use "
    "the real path, or move that away";

enum class LinkPolicy {
  ALL,

  SAME_OWNER,
  // For reading. Also follows an untrusted link if the path ends at an inode of the link's owner.

  TRUSTED,
};

bool linkCopyKeepsOwner(uint32_t copier, uint32_t owner, const std::string& target);
// Returns true if root's copy of another user's link must keep that owner. The copy would otherwise
// be trusted, wherever it leads.

class LinkTrust {
 public:
  LinkTrust(LinkPolicy policy, uint32_t user) : policy_(policy), user_(user) {}

  void passDirectory(uint32_t owner, uint32_t mode);
  // Call it for each directory in which a name is looked up.
  bool mayFollow(uint32_t owner, const std::string& target);
  bool mayEndAt(uint32_t owner) const { return requiredOwner_.value_or(owner) == owner; }

 private:
  bool trusts(uint32_t owner) const { return owner == 0 || owner == user_; }

  LinkPolicy policy_;
  uint32_t user_;
  bool othersCanWrite_ = false;
  std::optional<uint32_t> requiredOwner_;
};

}  // namespace dfs
