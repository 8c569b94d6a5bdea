#pragma once
// The block store records in the file `identity` whether its index is the tree.
//
// Thread: the loop's. One of these at a time.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs::block {

Task<bool> identityNamesTree(Env& env);
Task<Errno> nameTreeInIdentity(Env& env);  // It is durable. It can fail with NO_SPACE or IO.
Task<bool> repairIdentity(Env& env);  // makes the file and its copy equal. True: one was damaged

}  // namespace dfs::block
