#pragma once
// Checks the precondition of a command in the step that applies it (X2).
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

namespace dfs::meta {

Outcome<VersionChanges> checkPrecondition(Store& store, schema::Command::Reader command);
// Before the command; writes nothing. CHANGED, or the inodes that it is about to touch.

void noteVersions(Store& store, VersionChanges touched, Answer& out);
// After it has succeeded.

}  // namespace dfs::meta
