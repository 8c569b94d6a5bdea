#pragma once
// The format of the store (common/cluster/versions.h), looked at before anything else is read.
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

namespace dfs::meta {

void upgrade(Store& store);
// At each start. What an older program has left gets today's form. Throws a sentence, having changed nothing, if a newer one has used it.

Errno applyRaiseFormat(Store& store, uint32_t format);
// Throws for a format that this program does not know (X6).

}  // namespace dfs::meta
