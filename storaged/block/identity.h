#pragma once
// The block store records in the file `identity` whether its index is the tree.
//
// Thread: the loop's. Only one of these calls may be in progress at a time.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs::block {

Task<bool> identityNamesTree(Env& env);
Task<Errno> nameTreeInIdentity(Env& env);  // The change is durable. Errors: NO_SPACE, IO.
Task<bool> repairIdentity(Env& env);
// Makes the file and its copy equal. Returns true if one of them was damaged.

}  // namespace dfs::block
