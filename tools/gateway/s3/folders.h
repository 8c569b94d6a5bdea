#pragma once
// S3 has no directories. A PUT creates those that its key implies, and a DELETE removes (prunes)
// them again when they are empty. A key that ends in "/" is a *folder object*, which is stored as a
// directory with a mark.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariants:
//   1. A directory is pruned only if a PUT made it, and nobody has changed its owner, rights,
//      attributes or settings since.
//   2. Marking a directory as an object, and pruning it, take the lock of its name (state/turn.h).
//   3. No change follows a symbolic link. Clients move an object by copy and delete, which would
//      lose it if two keys led to one file.

#include "tools/gateway/s3/metadata.h"
#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

enum class FolderKind { PLAIN, IMPLIED, OBJECT };
Task<FolderKind> folderKind(Vfs& vfs, Attr directory);

Task<bool> hasSettings(Vfs& vfs, Attr directory);
// Returns true if the directory has a quota, policy, schedule or retention rule of its own.

struct Parents {
  size_t count = 0;        // The number of parent directories that exist.
  bool isBlocked = false;  // A file has the name of the next parent.
};
Task<Parents> parentsOf(S3Call& call, Names names);
// Refuses with KeyConflict if a parent is a symbolic link (invariant 3).

Task<Names> firstMissing(S3Call& call, Names names);
// Returns the shortest prefix of the path that does not exist, or else the whole path. Refuses with
// KeyConflict if a file is in the way.

Task<void> makeParents(S3Call& call, Names names);
Task<void> pruneParents(S3Call& call, Names names);  // Never fails, and does not sync.

Task<HeldInode> putFolder(S3Call& call, Names names, Metadata metadata);
// REQUIRES: the parent directory exists.

Task<void> removeFolder(S3Call& call, Spot spot);
// A directory that has entries stays, and only ceases to be an object.
// REQUIRES: the caller holds the lock of its name.

[[noreturn]] void refuseKeyConflict();

}  // namespace dfs::gateway::s3
