#pragma once
// Stores resumable uploads between their requests. Each has two files: a note, named ID, and a
// part, named ID.part, with the bytes received so far.
//
// Thread: the loop's. Errors: thrown as a Refusal.
// Whoever changes an upload holds the lock (turn.h) of its id.
// Invariants:
//   1. The bytes before `offset` are on disk. The part's size proves nothing, because writes
//      overtake each other.
//   2. The part is created before its note and removed after it, unless the file has got its name.
//      So a note without a part belongs to a finished upload.

#include "common/base/usage.h"
#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct Upload {
  std::string id;
  std::string owner;  // The uid and subtree that may continue the upload.
  Names names;        // The destination, from the owner's root.
  uint64_t length = 0;
  uint64_t offset = 0;
  Query fields;  // The header fields of its first request that matter when it is completed.
  std::optional<HeldInode> part;
  int64_t touched = 0;  // In seconds since 1970.
  InodeId quota = {};   // The nearest directory with a quota over its destination, when it began.
  bool isCopied = false;
  // The part is root's, and the destination must get a copy, because its storage policy differs
  // (J5).
};

Task<void> addUpload(State& state, Upload& upload);
// Gives the upload its id, and stores it. REQUIRES: its part has no name yet.

Task<std::optional<Upload>> findUpload(State& state, std::string id);
Task<void> saveUpload(State& state, Upload& upload);
Task<void> dropPart(State& state, const std::string& id);
Task<void> removeUpload(State& state, std::string id);
Task<void> removeUploadsBefore(State& state, int64_t touched);
Task<Usage> pendingUploads(State& state, InodeId quota);
// Returns the usage that unfinished uploads, including multipart uploads, will add to the quota.

}  // namespace dfs::gateway
