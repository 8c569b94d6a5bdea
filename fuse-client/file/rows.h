#pragma once
// Converts block map entries ("rows") to and from the wire, and fetches them from the name server.
//
// Thread: the loop's.

#include "fuse-client/file/file.h"
#include "fuse-client/meta/metadata_client.h"

namespace dfs {

void putRows(BlockMap& map, capnp::List<schema::Row>::Reader rows, uint64_t first = 0,
             uint64_t end = UINT64_MAX);

void toWire(uint64_t index, const FileRow& row, schema::Row::Builder to);

Task<Errno> ensureRows(MetadataClient& metadata, kj::Own<File> file, uint64_t first, uint64_t last);
// Fetches those entries of a leased file's block map, unless they are known. This is needed if the
// map was too long to come with the lease.

}  // namespace dfs
