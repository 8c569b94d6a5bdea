#pragma once
// Calls Session.diff at the name server.
//
// Thread: the loop's. `metadata` outlives the promise.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/diff.h"

namespace dfs {

Task<Outcome<DiffPage>> askDiff(MetadataClient& metadata, DiffScope scope, DiffPart part,
                                InodeId ino, DiffCursor cursor);  // See Snapshots::diff().

}  // namespace dfs
