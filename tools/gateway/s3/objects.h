#pragma once
// How operations find an object, and how they write one: through routes/arrival, as WebDAV does.
//
// Thread: the loop's. Errors: refusals.
// Invariant: an upload that fails leaves the old object, and no directory.

#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/s3/folders.h"

namespace dfs::gateway::s3 {

Task<HeldInode> findObject(Tree& tree,
                           std::string key);  // a file, or the directory of a folder's key

Task<OpenFile> beginObject(S3Call& call, uint64_t bytes);  // at the call's key, as admit()
Task<Attr> commitObject(S3Call& call, OpenFile& written, Metadata metadata);
Task<Attr> commitFolder(S3Call& call, Metadata metadata);

struct CopySource {
  Attr attr;
  std::optional<VersionReader> reader;  // none for a folder
  Metadata metadata;
};
Task<CopySource> openCopySource(S3Call& call);  // of x-amz-copy-source, under its conditions
Task<void> refuseLostData(LossCheck& losses, Attr source);  // 409

Task<void> receiveBody(S3Call& call, OpenFile& file, uint64_t offset);
void addChecksum(Response& response, const std::optional<Checksum>& checksum);

}  // namespace dfs::gateway::s3
