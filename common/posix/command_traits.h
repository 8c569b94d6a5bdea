#pragma once
// What a command changes and requires, as far as the command alone says. Leases (G6), cache
// invalidation (M), the seals of mirrors (E3), replies and full disks (R5) all follow from it. A new
// command does not compile until traitsOf() describes it.
//
// Thread: any. The state machine uses changed(), `entries` and `changesContents`, so for a command
// that is in logs already they must stay as they are.

#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <optional>
#include <vector>

namespace dfs {

struct CommandTraits {
  struct Entry {
    InodeId directory;
    capnp::Data::Reader name;  // points into the command
    bool mayExist = false;     // and then its inode loses that name
  };
  struct Source {
    InodeId ino;
    bool inSnapshot = false;
  };

  std::optional<InodeId> inode;      // whose attributes or contents change
  std::optional<InodeId> directory;  // where it creates or removes; of a rename, the destination
  std::vector<Entry> entries;        // that it adds, removes or replaces
  std::vector<InodeId> accessed;     // further inodes, of which only the access time changes
  std::optional<Source> source;      // whose blocks `inode` gets

  // These four describe the change of `inode`.
  bool onlyAccessTime = false;
  bool changesContents = false;
  bool appendsOnly = false;
  bool needsOwnLease = false;  // the sender must hold it exclusively

  bool fromClients = false;  // a session may send it; the others are the name server's own
  bool needsRoom = false;
  // It creates something, so a full disk refuses it. Freeing space takes more than removals: a
  // client must get in and commit what it holds, and chains must change. What those add is bounded,
  // since new rows need block ids, which are refused.
  bool maySyncLater = false;
  // It may be answered before it is on disk: no data, block map or file capability depends on it.

  std::vector<InodeId> changed() const;
  // Without inodes that only lose a name, and access times are no change.
};

CommandTraits traitsOf(schema::Command::Do::Reader what);
// A command of a later release changes nothing here, and no client may send it.

}  // namespace dfs
