#pragma once
// Checks and raises the format of the metadata store (common/cluster/versions.h). The format is
// checked before anything else is read.
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

namespace dfs::meta {

void upgrade(Store& store);
// Runs at each start, and converts format 1 to 2. Later formats rise by a command in the log.
// Throws a message, having changed nothing, if a newer program has used the store.

Errno applyRaiseFormat(Store& store, uint32_t format);
// Throws for a format that this program does not know (X6).

}  // namespace dfs::meta
