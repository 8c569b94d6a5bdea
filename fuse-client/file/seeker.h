#pragma once
// Implements SEEK_DATA and SEEK_HOLE by the block map, and within a block by what its stores
// report. A unit of zeros counts as a hole.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/flusher.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/store_reader.h"

namespace dfs {

class Seeker {
 public:
  Seeker(Session& session, StoreReader& storage, MetadataClient& metadata, Flusher& flusher);
  KJ_DISALLOW_COPY(Seeker);

  Task<Outcome<kj::Maybe<uint64_t>>> seek(kj::Own<File> file, uint64_t offset,
                                          bool data);  // See Vfs::seek().
  Task<Outcome<kj::Maybe<uint64_t>>> seekUnits(const BlockMap& map, uint64_t offset, bool data,
                                               uint64_t view);
  // `map` must outlive the task, and may change while it runs.

 private:
  using Which = PendingIo::Which;

  Task<Outcome<kj::Maybe<uint64_t>>> seekOnce(kj::Own<File> file, uint64_t offset, bool data,
                                              bool* passesHole);
  Task<Outcome<kj::Maybe<uint64_t>>> seekRows(kj::Own<File> file, uint64_t offset, bool data,
                                              bool* passesHole);

  Session& session_;
  StoreReader& storage_;
  MetadataClient& metadata_;
  Flusher& flusher_;
};

}  // namespace dfs
