#pragma once
// An object's content type, other stored headers and user metadata, all kept in one extended
// attribute.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Invariant: the metadata is valid only while the file has the size and mtime that it was stored
// with. Clients keep checksums and encodings in it, which a write through a mount makes false.

#include "tools/gateway/routes/arrival.h"

namespace dfs::gateway::s3 {

inline constexpr const char* kMetadataAttribute = "user.s3.metadata";
inline constexpr const char* kCompletionEntry = "upload";
// This entry holds a hash of the multipart upload and the parts that made the object.

using Metadata = Query;  // The keys are the headers' names in lower case.

Metadata metadataIn(const Fields& fields);  // Refuses with MetadataTooLarge if there is too much.
Task<Metadata> metadataOf(Vfs& vfs, Attr attr);
Annotation annotationOf(Metadata metadata);
void addMetadata(Response& response, const Metadata& metadata);
// Leaves out the entries that are not valid headers.

bool isStoredHeader(std::string_view name);

}  // namespace dfs::gateway::s3
