#pragma once
// Remembers which stores have reported plenty of free space in their answers to writes.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.

#include "fuse-client/remote/session.h"
#include "fuse-client/remote/write_stamps.h"

namespace dfs {

class StoreRoom {
 public:
  StoreRoom(Clock& clock, Session& session) : clock_(clock), session_(session) {}
  KJ_DISALLOW_COPY(StoreRoom);

  void noteHeadroom(const WriteStamp& stamp, bool reported);
  void noteFull(ChainId id);
  void noteRefused(StoragePolicy policy);
  // Notes that writes under this policy find no room, whatever the stores report.
  bool wasRefused(StoragePolicy policy) const;  // Covers the last kHeadroomValidMs.

  bool hasHeadroom(ChainId id);
  bool hasHeadroomAnywhere(StoragePolicy policy);
  // Both return true if a write need not be expected to fail, because stores have reported plenty
  // of room in the last kHeadroomValidMs. The first needs that from all serving members of the
  // chain. The second needs it from some store in one of the policy's pools, with no store of that
  // pool reporting the opposite.

 private:
  Clock& clock_;
  Session& session_;
  std::map<NodeId, uint64_t> headroomUntilMs_;  // Zero if the store has reported too little room.
  std::map<StoragePolicy, uint64_t> refusedUntilMs_;
};

}  // namespace dfs
