#pragma once
// Answers StorageDaemon.checksums from the index or a cold block's manifest. Data is read only
// where a range ends inside a unit or chunk, whose checksum would cover bytes that the caller may
// have no right to.
//
// Thread: the loop's; it runs under Calls.

#include "storaged/service/block_access.h"

namespace dfs {

using ChecksumsCall = capnp::CallContext<schema::StorageDaemon::ChecksumsParams,
                                         schema::StorageDaemon::ChecksumsResults>;

Task<void> answerChecksums(AccessParts* parts, ChecksumsCall context);

}  // namespace dfs
