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
  void noteRefused(StoragePolicy policy);  // its writes find no room, whatever the stores report
  bool wasRefused(StoragePolicy policy) const;  // in the last kHeadroomValidMs

  bool hasHeadroom(ChainId id);
  bool hasHeadroomAnywhere(StoragePolicy policy);
  // All members of the chain, or in one of the policy's pools some stores and none that denied it,
  // have said in the last kHeadroomValidMs that they have plenty of room: a write need not be
  // expected to fail.

 private:
  Clock& clock_;
  Session& session_;
  std::map<NodeId, uint64_t> headroomUntilMs_;  // 0: it has said the opposite
  std::map<StoragePolicy, uint64_t> refusedUntilMs_;
};

}  // namespace dfs
