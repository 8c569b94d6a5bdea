#pragma once
// Session.diff, as a call to the name server.
//
// Thread: the loop's. `metadata` outlives the promise.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/diff.h"

namespace dfs {

Task<Outcome<DiffPage>> askDiff(MetadataClient& metadata, DiffScope scope, DiffPart part,
                                InodeId ino, DiffCursor cursor);  // as Snapshots::diff()

}  // namespace dfs
