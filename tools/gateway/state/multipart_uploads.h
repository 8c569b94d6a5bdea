#pragma once
// S3's multipart uploads between their requests: a directory for each, with a file for each part.
//
// Thread: the loop's. Errors: refusals. Whoever completes or aborts an upload holds the turn of its id.
// Invariants:
//   1. A part gets its name when it is whole and on disk, and never changes.
//   2. An upload ends when its directory loses its record. The files go after that.

#include "common/base/usage.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct MultipartId {
  // Its directory's name has these, so that finding the uploads of a bucket or quota reads no records.
  Time began;
  InodeId bucket;
  InodeId quota;         // the nearest one over its destination when it began
  uint64_t lifeSec = 0;  // after its last part

  std::string newText() const;  // with random bits. These sort by age
  static std::optional<MultipartId> parse(std::string_view text);
};

struct MultipartUpload {
  std::string id;
  MultipartId parsedId;
  HeldInode directory;
  uint32_t uid;
  std::string key;
  Query metadata;  // for the object
};

struct UploadPart {
  uint32_t number = 0;
  uint64_t offset = 0;  // in its file, chosen so that it is likely to share blocks with the object
  uint64_t size = 0;
  std::string etag = {};  // without quotes
  Query checksums = {};   // by algorithm, in base64
  std::optional<HeldInode> file = {};
};

Task<std::string> addMultipartUpload(State& state, MultipartId id, uint32_t uid, std::string key,
                                     Query metadata);
Task<std::optional<MultipartUpload>> findMultipartUpload(State& state, std::string id);
Task<std::vector<std::string>> multipartUploadsIn(State& state, InodeId bucket);  // their ids
Task<void> removeMultipartUpload(State& state, std::string id);
Task<void> removeExpiredMultipartUploads(State& state, uint64_t trustedSec);
// trustedSec: the clock counts for lifetimes up to this.
Task<Usage> pendingMultipartUploads(State& state, InodeId quota);

// False: the upload has ended.
Task<bool> storePart(State& state, HeldInode directory, UploadPart part, OpenFile& written);
Task<std::vector<UploadPart>> partsOf(State& state, HeldInode directory, uint32_t after,
                                      size_t countMax);  // by number

}  // namespace dfs::gateway
