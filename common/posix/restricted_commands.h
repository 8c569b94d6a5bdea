#pragma once
// How a machine's restrictions affect its commands, as far as that does not depend on any inode.
// The name server, which enforces the restrictions, shares this implementation with the client,
// which predicts outcomes by it (D2).
//
// Thread: any; pure functions.

#include "common/base/identity.h"

#include <rpc-schema/command.capnp.h>

namespace dfs {

// Replaces what the client asserts with what it is entitled to (A17).
void mapCredentials(const Restrictions& restrictions, schema::Credentials::Builder credentials);

bool createsPrivilege(schema::Create::Reader create);
// Returns whether the command creates a device or a set-id file (A18).

// Whether a restricted client may queue the command (A22). This holds for any kind of inode,
// because the name server checks a batch before its inodes exist.
bool restrictedMayQueue(schema::Command::Do::Reader what);

}  // namespace dfs
