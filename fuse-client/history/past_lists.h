#pragma once
// Implements the path-based history calls of past.h by requests to the name server.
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
// Purges one page of entries and adds its counts to `sum`, which must outlive the promise. Yields
// the next cursor, or "" after the last page.
Task<Outcome<KeepRule>> askKeeping(MetadataClient& metadata, InodeId directory,
                                   std::optional<KeepRule> set, Caller caller);

}  // namespace dfs
