#include "fuse-client/client/session_events.h"

namespace dfs {

SessionEvents::SessionEvents(KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                             DirectoryLeases& directoryLeases, WriteBehind& writeBehind,
                             Locks& locks, LeaseRecalls& recalls, BulkRelease& bulkRelease,
                             InodeRefs& refs, Recovery& recovery)
    : kernel_(kernel),
      cache_(cache),
      oplog_(oplog),
      directoryLeases_(directoryLeases),
      writeBehind_(writeBehind),
      locks_(locks),
      recalls_(recalls),
      bulkRelease_(bulkRelease),
      refs_(refs),
      recovery_(recovery) {}

kj::Promise<void> SessionEvents::attaching() {
  cache_.reset();
  return kernel_.invalidated();
}

void SessionEvents::attached(bool allowsWriteBehind) {
  writeBehind_.attached(allowsWriteBehind);
}

Claims SessionEvents::claims() {
  Claims all;
  recalls_.addClaims(all);
  directoryLeases_.addClaims(all);
  oplog_.addClaims(all);
  all.locks = locks_.holders().claims();
  return all;
}

void SessionEvents::renewed(uint64_t sentMs, uint64_t lastInvalidation, bool hasRoom) {
  cache_.renewed(sentMs, lastInvalidation);
  writeBehind_.setRoom(hasRoom);
}

void SessionEvents::disconnected() {
  cache_.lost();
}

void SessionEvents::ended(SessionId session) {
  cache_.lost();
  directoryLeases_.sessionEnded();
  writeBehind_.sessionEnded();
  oplog_.sessionEnded(recovery_.replayFor(session, oplog_.oldestMs()));
  refs_.sessionEnded();
  recovery_.sessionEnded(session);
}

void SessionEvents::recall(InodeId ino, uint64_t sequence) {
  bulkRelease_.recalled(ino);
  if (!directoryLeases_.recall(ino, sequence)) recalls_.recall(ino, sequence);
}

std::vector<InodeId> SessionEvents::stillUsed(const std::vector<InodeId>& inos) {
  return refs_.stillUsed(inos);
}

kj::Promise<void> SessionEvents::invalidate(schema::Callback::DropParams::Reader what,
                                            schema::Callback::DropResults::Builder results) {
  auto dropped = cache_.invalidate(what);
  auto list = results.initDropped(dropped.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, dropped[i].value);
  return kernel_.invalidated();
}

kj::Promise<void> SessionEvents::prepareHandover() {
  kernel_.names().suspend();
  return kernel_.names().over();
}

}  // namespace dfs
