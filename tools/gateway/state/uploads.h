#pragma once
// Resumable uploads between their requests: a note ID, and the bytes so far in ID.part.
//
// Thread: the loop's. Errors: refusals. Whoever changes an upload holds the turn of its id.
// Invariants:
//   1. The bytes before `offset` are on disk. The part's size proves nothing: writes overtake each other.
//   2. The part comes before its note and goes after it, unless the file has got its name. So a
//      note without a part is of a finished upload.

#include "common/base/usage.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct Upload {
  std::string id;
  std::string owner;  // who may go on with it
  Names names;        // where it goes, from the owner's root
  uint64_t length = 0;
  uint64_t offset = 0;
  Query fields;  // of the request that began it, as far as they count at the end
  std::optional<HeldInode> part;
  int64_t touched = 0;  // seconds since 1970
  InodeId quota = {};   // the nearest one over its destination when it began
  bool isCopied = false;  // the part is root's, and the destination must get a copy (J5)
};

Task<void> addUpload(State& state, Upload& upload);  // its part has no name yet; gives it its id
Task<std::optional<Upload>> findUpload(State& state, std::string id);
Task<void> saveUpload(State& state, Upload& upload);
Task<void> dropPart(State& state, const std::string& id);
Task<void> removeUpload(State& state, std::string id);
Task<void> removeUploadsBefore(State& state, int64_t touched);
Task<Usage> pendingUploads(State& state, InodeId quota);
// What the unfinished ones, and multipart uploads, will add to it.

}  // namespace dfs::gateway
