#pragma once
// Checks the precondition of a command in the step that applies it (X2).
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

namespace dfs::meta {

Outcome<VersionChanges> checkPrecondition(Store& store, schema::Command::Reader command);
// Call this before the command is applied. It writes nothing. Returns the inodes that the command
// is about to touch, or fails with CHANGED if the precondition does not hold.

void noteVersions(Store& store, VersionChanges touched, Answer& out);
// Call this after the command has succeeded.

}  // namespace dfs::meta
