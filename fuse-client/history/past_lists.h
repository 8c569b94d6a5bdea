#pragma once
// The calls of past.h that go by path, each as its questions to the name server.
//
// Thread: the loop's. `metadata` outlives the promise.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/past.h"

#include <optional>

namespace dfs {

Task<Outcome<std::vector<PastEntry>>> askVersions(MetadataClient& metadata, PastScope scope);
Task<Outcome<Past::Page>> askDeleted(MetadataClient& metadata, PastScope scope, bool recursive,
                                     std::string cursor);
Task<Outcome<std::string>> purgePiece(MetadataClient& metadata, PastScope scope, std::string cursor,
                                      Past::Purged* sum);
// The next cursor; empty: that was the last. `sum` outlives the promise.
Task<Outcome<KeepRule>> askKeeping(MetadataClient& metadata, InodeId directory,
                                   std::optional<KeepRule> set, Caller caller);

}  // namespace dfs
