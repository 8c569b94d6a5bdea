#pragma once
// Finds where old data goes back to. Its path may mean something else by now: a directory on it
// may have been replaced by a symbolic link, or by another user's directory.
//
// Thread: the loop's. The tree outlives the promise. Errors: those of a walk.

#include "fuse-client/paths/tree.h"

namespace dfs {

Task<Errno> checkNotReplaced(Tree& tree, std::string path, std::string at, HeldInode today);
// kRedirected: in that state (a name in `.snap`) the path was a directory, and `today` is one of
// these replacements.

Task<Outcome<Spot>> locateBelow(Tree& tree, std::optional<HeldInode> parent, std::string path);
// As locate() with LastLink::KEEP. parent: what was found for the path without its last name. If
// that is a directory it is not looked up again, so nobody can swap it after it was checked.

enum class MissingParents { CREATE, REFUSE };  // with mode 0700; NO_ENT

Task<Outcome<Spot>> locateRollbackTarget(Tree& tree, std::string path, std::string snapshot,
                                         MissingParents missing);
// Checks each directory above it with checkNotReplaced().

}  // namespace dfs
