#pragma once
// What the block store itself keeps in the file `identity`: whether its index is the tree. Older releases refuse such a store.
//
// Thread: the loop's. One of these at a time.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs::block {

Task<bool> identityNamesTree(Env& env);
Task<Errno> nameIndexInIdentity(Env& env, bool isTree);  // durably. NO_SPACE, IO
Task<bool> repairIdentity(Env& env);  // makes the file and its copy equal. True: one was damaged

}  // namespace dfs::block
