#pragma once
// Describes one system call by which the mount makes the kernel raise an inotify event, and the
// replies that the echo thread's lookups are to get on the way (I7).
//
// A *ghost* is a node that exists only for that thread. It has no timeout and no lookup count, and
// any other use of it fails with ESTALE, as with RenameGuard's stand-ins. The *hidden directory* is
// a ghost in the root, under a name that is longer than any real name.
//
// Thread: any; values only.

#include "fuse-client/fuse/directory_places.h"

#include <rpc-schema/types.capnp.h>

namespace dfs {

// Inode numbers never get this high. Bit 0 of a ghost's node id marks a directory.
inline constexpr uint64_t kFirstGhost = UINT64_MAX << 40;
constexpr bool isGhost(uint64_t node) {
  return node >= kFirstGhost;
}
inline constexpr uint64_t kHiddenDirectory = kFirstGhost + 1;
inline constexpr uint64_t kEchoHandle = UINT64_MAX - 1;
// The handle of a file that is opened to raise CLOSE_WRITE.

struct EchoEntry {
  // The answer to a lookup.
  uint64_t parent = 0;
  std::string name;
  uint64_t node = 0;  // Zero means that the name is absent.
  InodeId outdated = {};
  // An inode that the kernel may still have under this name, although it is known not to be there.

  bool isReal() const { return node != 0 && !isGhost(node); }
  DirectoryPlaces::Place place() const { return {parent, name}; }
};

using EchoPath = std::vector<EchoEntry>;  // Starts at the root. An empty path is the root itself.

struct EchoCall {
  enum class Kind {
    LOOK,            // Raises no event. The others raise the events named here.
    CREATE,          // CREATE
    REMOVE,          // DELETE, and for a real inode also DELETE_SELF
    MOVE,            // MOVED_FROM, MOVED_TO, MOVE_SELF
    EXCHANGE,        // The events of MOVE, each twice
    SET_TIMES,       // ATTRIB
    SET_MTIME,       // MODIFY
    SET_ATIME,       // ACCESS
    OPEN_AND_CLOSE,  // CLOSE_WRITE
  };
  Kind kind = Kind::LOOK;
  bool isDirectory = false;
  EchoPath path;
  EchoPath target = {};  // The destination of a move or exchange.
};

}  // namespace dfs
