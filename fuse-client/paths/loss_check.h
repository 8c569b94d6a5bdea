#pragma once
// Keeps restores, copies and mirrors from passing lost data off as a file (J10).
//
// Thread: the loop's. Owner: the work; it outlives its promises, and the Vfs outlives it.

#include "common/async/waiting.h"
#include "fuse-client/paths/held.h"
#include "fuse-client/vfs/integrity.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

// Why a file is passed over. Unlike IO, they say nothing about other files.
inline constexpr Errno kDataLost = Errno::CORRUPT;
inline constexpr Errno kDataUnavailable = Errno::NO_BLOCK;

// A mirror has a symbolic link of root's to this in the place of a file that its source has lost (E13).
inline constexpr std::string_view kPlaceholderTarget =
    "/dev/null/the source has lost the data of this file";

inline bool isLost(Integrity integrity) {
  return integrity == Integrity::LOST || integrity == Integrity::ROLLED_BACK;
}

struct CopyVerdict {
  Errno refusal = Errno::OK;
  // kDataLost; IO after a restore of the metadata; kDataUnavailable, but only where it replaces a file.
};

class LossCheck {
 public:
  explicit LossCheck(Vfs& vfs) : vfs_(vfs), checks_(vfs.integrity()), history_(vfs.past()) {}

  Task<Outcome<bool>> suspectsLoss();  // as of the first call
  Task<Outcome<Integrity>> known(Attr inode);
  // By what the leader knows, which costs no RPC in a healthy cluster. Only files are ever not whole.
  Task<Outcome<Integrity>> exact(Attr inode);  // asks the stores

  Task<Outcome<CopyVerdict>> mayCopy(Attr source, bool replacesFile);

 private:
  Vfs& vfs_;
  IntegrityChecks& checks_;
  Past& history_;
  FifoLock asking_;
  std::optional<bool> suspectsLoss_;
};

}  // namespace dfs
