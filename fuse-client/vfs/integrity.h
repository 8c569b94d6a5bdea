#pragma once
// Finds out whether files can be read, without reading them (J10).
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.

#include "fuse-client/vfs/vfs.h"

namespace dfs {

enum class Integrity {
  WHOLE,
  UNAVAILABLE,  // A store that is down may have the missing data.
  LOST,

  ROLLED_BACK,
  // Lost, because a restore of the metadata has brought the file back without its data (F13).
};

class IntegrityChecks {
 public:
  virtual ~IntegrityChecks() noexcept(false) = default;

  enum class Depth {
    ASK_STORES,
    KNOWN_LOSSES,  // Asks only the chains that the leader suspects.
  };
  virtual kj::Promise<Outcome<Integrity>> check(InodeId file, Depth depth) = 0;
  // Checks the committed state of a regular file, which may be live, in history or in a snapshot.

  virtual kj::Promise<Outcome<bool>> suspectsLoss() = 0;
  // If this returns false, check() with KNOWN_LOSSES finds every file WHOLE or ROLLED_BACK.
};

}  // namespace dfs
