#pragma once
// What a machine's restrictions make of its commands, as far as no inode has a say. One
// implementation for the name server, which enforces it, and the client, which predicts by it (D2).
//
// Thread: any; pure functions.

#include "common/base/identity.h"

#include <rpc-schema/command.capnp.h>

namespace dfs {

// Replaces what the client asserts with what it is entitled to (A17).
void mapCredentials(const Restrictions& restrictions, schema::Credentials::Builder credentials);

bool createsPrivilege(schema::Create::Reader create);  // a device or a set-id file (A18)

// Whether a restricted client may queue the command (A22). This holds for any kind of inode,
// because the name server checks a batch before its inodes exist.
bool restrictedMayQueue(schema::Command::Do::Reader what);

}  // namespace dfs
