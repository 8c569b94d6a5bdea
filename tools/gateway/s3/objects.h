#pragma once
// How operations find an object, and how they write one: through routes/arrival, as WebDAV does.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariant: an upload that fails leaves the old object in place, and leaves no new directory.

#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/s3/folders.h"

namespace dfs::gateway::s3 {

Task<HeldInode> findObject(Tree& tree, std::string key);
// Returns a file, or the directory for a key that ends in "/".

Task<OpenFile> beginObject(S3Call& call, uint64_t bytes);
// Begins an upload to the call's key, as admit() does.

Task<Attr> commitObject(S3Call& call, OpenFile& written, Metadata metadata);
Task<Attr> commitFolder(S3Call& call, Metadata metadata);

struct CopySource {
  Attr attr;
  std::optional<VersionReader> reader;  // Not set for a folder.
  Metadata metadata;
};
Task<CopySource> openCopySource(S3Call& call);
// Opens the object that x-amz-copy-source names, and checks the conditions on it.

Task<void> refuseLostData(LossCheck& losses, Attr source);
// Refuses (409) to copy a source whose data is lost.

Task<void> receiveBody(S3Call& call, OpenFile& file, uint64_t offset);
void addChecksum(Response& response, const std::optional<Checksum>& checksum);

}  // namespace dfs::gateway::s3
