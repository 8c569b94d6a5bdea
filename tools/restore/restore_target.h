#pragma once
// Finds where old data is restored to. The old path may mean something else by now: a directory on
// it may have been replaced by a symbolic link, or by another user's directory.
//
// Thread: the loop's. The tree outlives the promise. Errors: those of a walk.

#include "fuse-client/paths/tree.h"

namespace dfs {

Task<Errno> checkNotReplaced(Tree& tree, std::string path, std::string at, HeldInode today);
// Fails with kRedirected if `path` was a directory in the state `at` (a name in `.snap`), and
// `today` is one of these replacements.

Task<Outcome<Spot>> locateBelow(Tree& tree, std::optional<HeldInode> parent, std::string path);
// Works like locate() with LastLink::KEEP. `parent` is what was found for the path without its last
// name. If that is a directory, it is not looked up again, so nobody can swap it after it was
// checked.

enum class MissingParents { CREATE, REFUSE };
// CREATE makes them with mode 0700, and REFUSE fails with NO_ENT.

Task<Outcome<Spot>> locateRollbackTarget(Tree& tree, std::string path, std::string snapshot,
                                         MissingParents missing);
// Checks each directory above the target with checkNotReplaced().

}  // namespace dfs
