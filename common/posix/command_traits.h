#pragma once
// What a command changes and requires, as far as the command alone says. Leases (G6), cache
// invalidation (M), the seals of mirrors (E3), replies and the handling of full disks (R5) all
// follow from these traits. A new command does not compile until traitsOf() describes it.
//
// Thread: any. The state machine uses changed(), `entries` and `changesContents`, so these must
// never change for a command that may be in a log already.

#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <optional>
#include <vector>

namespace dfs {

struct CommandTraits {
  struct Entry {
    InodeId directory;
    capnp::Data::Reader name;  // points into the command
    bool mayExist = false;     // The name may exist already, and its inode then loses it.
  };
  struct Source {
    InodeId ino;
    bool inSnapshot = false;
  };

  std::optional<InodeId> inode;  // The inode whose attributes or contents change.
  std::optional<InodeId> directory;
  // The directory in which the command creates or removes a name. For a rename it is the
  // destination.

  std::vector<Entry> entries;     // The entries that the command adds, removes or replaces.
  std::vector<InodeId> accessed;  // Further inodes, of which only the access time changes.
  std::optional<Source> source;   // The file whose blocks `inode` gets.

  // These four describe the change of `inode`.
  bool onlyAccessTime = false;
  bool changesContents = false;
  bool appendsOnly = false;
  bool needsOwnLease = false;  // The sender must hold the inode's lease exclusively.

  bool fromClients = false;  // A session may send the command. Otherwise only the name server does.
  bool needsRoom = false;
  // The command creates something, so it is refused on a full disk. Freeing space takes more than
  // removals: a client must be able to attach and commit what it holds, and chains must change.
  // Such commands add a bounded amount, since new block map entries need block ids, which are
  // refused.

  bool maySyncLater = false;
  // The command may be answered before it is on disk, because no data, block map or file capability
  // depends on it.

  std::vector<InodeId> changed() const;
  // Returns the inodes that the command changes, except those that only lose a name or get a new
  // access time.
};

CommandTraits traitsOf(schema::Command::Do::Reader what);
// A command from a later release gets empty traits: it changes nothing, and no client may send it.

}  // namespace dfs
