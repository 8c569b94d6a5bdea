#pragma once
// Keeps restores, copies and mirrors from passing lost data off as a file (J10).
//
// Thread: the loop's. Owner: the operation. A LossCheck outlives its promises, and the Vfs outlives
// it.

#include "common/async/waiting.h"
#include "fuse-client/paths/held.h"
#include "fuse-client/vfs/integrity.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

// The reasons for skipping a file. Unlike IO, they say nothing about other files.
inline constexpr Errno kDataLost = Errno::CORRUPT;
inline constexpr Errno kDataUnavailable = Errno::NO_BLOCK;

// In place of a file that its source has lost, a mirror has a symbolic link to this target, owned
// by root (E13).
inline constexpr std::string_view kPlaceholderTarget =
    "/dev/null/the source has lost the data of this file";

inline bool isLost(Integrity integrity) {
  return integrity == Integrity::LOST || integrity == Integrity::ROLLED_BACK;
}

struct CopyVerdict {
  Errno refusal = Errno::OK;
  // kDataLost if the data is lost, or IO if a restore of the metadata has lost it. kDataUnavailable
  // is given only if the copy would replace a file.
};

class LossCheck {
 public:
  explicit LossCheck(Vfs& vfs) : vfs_(vfs), checks_(vfs.integrity()), history_(vfs.past()) {}

  Task<Outcome<bool>> suspectsLoss();  // The first answer is cached.
  Task<Outcome<Integrity>> known(Attr inode);
  // Answers from what the leader knows, which costs no RPC in a healthy cluster. Anything but a
  // regular file is always WHOLE.
  Task<Outcome<Integrity>> exact(Attr inode);  // Asks the stores.

  Task<Outcome<CopyVerdict>> mayCopy(Attr source, bool replacesFile);

 private:
  Vfs& vfs_;
  IntegrityChecks& checks_;
  Past& history_;
  FifoLock asking_;
  std::optional<bool> suspectsLoss_;
};

}  // namespace dfs
