#pragma once
// Whether files can be read, found out without reading them (J10).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.

#include "fuse-client/vfs/vfs.h"

namespace dfs {

enum class Integrity {
  WHOLE,
  UNAVAILABLE,  // a store that is down may have the missing data
  LOST,
  ROLLED_BACK,  // lost, because a restore of the metadata has brought it back without its data (F13)
};

class IntegrityChecks {
 public:
  virtual ~IntegrityChecks() noexcept(false) = default;

  enum class Depth {
    ASK_STORES,
    KNOWN_LOSSES,  // asks only the chains that the leader suspects
  };
  virtual kj::Promise<Outcome<Integrity>> check(InodeId file, Depth depth) = 0;
  // Of a regular file as committed: a live one, or one of history or a snapshot.

  virtual kj::Promise<Outcome<bool>> suspectsLoss() = 0;
  // False: with KNOWN_LOSSES every file is whole, or ROLLED_BACK.
};

}  // namespace dfs
