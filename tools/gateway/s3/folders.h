#pragma once
// S3 has no directories. A PUT makes those that its key implies, and a DELETE removes them again
// when they are empty. A key that ends in "/" is a *folder object*, and is a marked directory.
//
// Thread: the loop's. Errors: refusals.
// Invariants:
//   1. A directory is pruned only if a PUT made it, and nobody has changed its owner, rights,
//      attributes or settings since.
//   2. Marking a directory as an object, and pruning it, take its name's turn.
//   3. No change follows a symbolic link. Clients move an object by copy and delete, which would lose it if two keys led to one file.

#include "tools/gateway/s3/metadata.h"
#include "tools/gateway/s3/s3_call.h"

namespace dfs::gateway::s3 {

enum class FolderKind { PLAIN, IMPLIED, OBJECT };
Task<FolderKind> folderKind(Vfs& vfs, Attr directory);

Task<bool> hasSettings(Vfs& vfs, Attr directory);  // its own quota, policy, schedule or retention

struct Parents {
  size_t count = 0;        // of those that exist
  bool isBlocked = false;  // a file has the name of the next
};
Task<Parents> parentsOf(S3Call& call, Names names);  // KeyConflict: invariant 3
Task<Names> firstMissing(S3Call& call, Names names);
// The shortest start of that path that does not exist, or all of it. KeyConflict: a file is in the way.
Task<void> makeParents(S3Call& call, Names names);
Task<void> pruneParents(S3Call& call, Names names);  // never fails, and does not sync

Task<HeldInode> putFolder(S3Call& call, Names names, Metadata metadata);  // REQUIRES: its parent
Task<void> removeFolder(S3Call& call, Spot spot);
// With entries, it only ceases to be an object. REQUIRES: the turn is held.

[[noreturn]] void refuseKeyConflict();

}  // namespace dfs::gateway::s3
