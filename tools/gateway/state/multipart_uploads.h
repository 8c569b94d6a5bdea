#pragma once
// Stores S3's multipart uploads between their requests: a directory for each upload, with a file
// for each part.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Whoever completes or aborts an upload holds the lock (turn.h) of its id.
// Invariants:
//   1. A part gets its name when it is whole and on disk, and never changes.
//   2. An upload ends when its directory loses its record. The files are removed after that.

#include "common/base/usage.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct MultipartId {
  // The name of an upload's directory encodes these fields, so that the uploads of a bucket or
  // quota can be found without reading records.
  Time began;
  InodeId bucket;
  InodeId quota;         // The nearest directory with a quota over its destination, when it began.
  uint64_t lifeSec = 0;  // How long the upload is kept after its last part.

  std::string newText() const;  // Returns an id with random bits added. The ids sort by age.
  static std::optional<MultipartId> parse(std::string_view text);
};

struct MultipartUpload {
  std::string id;
  MultipartId parsedId;
  HeldInode directory;
  uint32_t uid;
  std::string key;
  Query metadata;  // The metadata for the finished object.
};

struct UploadPart {
  uint32_t number = 0;
  uint64_t offset = 0;
  // Where the data starts in the part's file. It is chosen so that the part is likely to share
  // blocks with the object.

  uint64_t size = 0;
  std::string etag = {};  // Without the quotes.
  Query checksums = {};   // By algorithm, in base64.
  std::optional<HeldInode> file = {};
};

Task<std::string> addMultipartUpload(State& state, MultipartId id, uint32_t uid, std::string key,
                                     Query metadata);
Task<std::optional<MultipartUpload>> findMultipartUpload(State& state, std::string id);
Task<std::vector<std::string>> multipartUploadsIn(State& state, InodeId bucket);
// Returns the ids of the bucket's uploads.

Task<void> removeMultipartUpload(State& state, std::string id);
Task<void> removeExpiredMultipartUploads(State& state, uint64_t trustedSec);
// The clock is trusted only for lifetimes of up to `trustedSec`; uploads with longer ones stay.

Task<Usage> pendingMultipartUploads(State& state, InodeId quota);

// storePart() returns false if the upload has ended.
Task<bool> storePart(State& state, HeldInode directory, UploadPart part, OpenFile& written);
Task<std::vector<UploadPart>> partsOf(State& state, HeldInode directory, uint32_t after,
                                      size_t countMax);
// Returns the parts sorted by number.

}  // namespace dfs::gateway
