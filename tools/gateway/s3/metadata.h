#pragma once
// An object's content type, other stored headers and user metadata: one extended attribute.
//
// Thread: the loop's. Errors: refusals.
// Invariant: it counts only while the file has the size and mtime that it was stored with. Clients
// keep checksums and encodings in it, which a write through a mount makes false.

#include "tools/gateway/routes/arrival.h"

namespace dfs::gateway::s3 {

inline constexpr const char* kMetadataAttribute = "user.s3.metadata";
inline constexpr const char* kCompletionEntry =
    "upload";  // a hash of the upload and parts that made it

using Metadata = Query;  // by the header's name in lower case

Metadata metadataIn(const Fields& fields);  // MetadataTooLarge
Task<Metadata> metadataOf(Vfs& vfs, Attr attr);
Annotation annotationOf(Metadata metadata);
void addMetadata(Response& response, const Metadata& metadata);  // leaves out what is no header
bool isStoredHeader(std::string_view name);

}  // namespace dfs::gateway::s3
