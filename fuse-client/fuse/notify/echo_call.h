#pragma once
// One system call by which the mount makes the kernel raise an event, and what its thread is to find on the way (I7).
//
// A *ghost* is a node that exists only for that thread. It has no timeout and no count, and any other use of it fails with ESTALE, as
// with RenameGuard's stand-ins. The *hidden directory* is a ghost in the root, under a name that is longer than any real one.
//
// Thread: any; values only.

#include "fuse-client/fuse/directory_places.h"

#include <rpc-schema/types.capnp.h>

namespace dfs {

// Inode numbers never reach so far, and bit 0 says that it is a directory.
inline constexpr uint64_t kFirstGhost = UINT64_MAX << 40;
constexpr bool isGhost(uint64_t node) {
  return node >= kFirstGhost;
}
inline constexpr uint64_t kHiddenDirectory = kFirstGhost + 1;
inline constexpr uint64_t kEchoHandle = UINT64_MAX - 1;  // of a file that is opened for CLOSE_WRITE

struct EchoEntry {
  // The answer to a lookup.
  uint64_t parent = 0;
  std::string name;
  uint64_t node = 0;      // 0: the name is absent
  InodeId outdated = {};  // what the kernel may have there is known to be no longer true

  bool isReal() const { return node != 0 && !isGhost(node); }
  DirectoryPlaces::Place place() const { return {parent, name}; }
};

using EchoPath = std::vector<EchoEntry>;  // from the root. Empty: the root itself

struct EchoCall {
  enum class Kind {
    LOOK,            // raises nothing
    CREATE,          // CREATE
    REMOVE,          // DELETE; of a real inode also DELETE_SELF
    MOVE,            // MOVED_FROM, MOVED_TO, MOVE_SELF
    EXCHANGE,        // each of these twice
    SET_TIMES,       // ATTRIB
    SET_MTIME,       // MODIFY
    SET_ATIME,       // ACCESS
    OPEN_AND_CLOSE,  // CLOSE_WRITE
  };
  Kind kind = Kind::LOOK;
  bool isDirectory = false;
  EchoPath path;
  EchoPath target = {};  // of a move or exchange
};

}  // namespace dfs
