#pragma once
// Encodes a setattr call as a command for the name server.

#include "fuse-client/vfs/vfs.h"

#include <rpc-schema/command.capnp.h>

namespace dfs {

void fillSetattr(schema::Command::Builder command, InodeId ino, const SetAttr& set,
                 bool openForWrite, const Caller& caller);

}  // namespace dfs
