#pragma once
// Passes the Session's events and the name server's callbacks on to the objects that they concern,
// in the right order.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/bulk_release.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/meta/write_behind.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/recovery.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class SessionEvents final : public SessionListener {
 public:
  SessionEvents(KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                DirectoryLeases& directoryLeases, WriteBehind& writeBehind, Locks& locks,
                LeaseRecalls& recalls, BulkRelease& bulkRelease, InodeRefs& refs,
                Recovery& recovery);
  KJ_DISALLOW_COPY(SessionEvents);

  kj::Promise<void> attaching() override;
  void attached(bool allowsWriteBehind) override;
  kj::Promise<void> beforeClaims(schema::Session::Client server) override {
    return oplog_.sendUnsyncedAgain(kj::mv(server));
  }
  Claims claims() override;
  void addInheritedWork(schema::Session::TakeOverParams::Builder to) override {
    oplog_.addInherited(to);
    recovery_.addInherited(to);
  }
  void tookOver(schema::Session::TakeOverResults::Reader answer) override {
    oplog_.inheritedApplied(answer);
    recovery_.tookOver(answer);
  }
  void logSynced(const Moment& upTo) override { oplog_.confirmSynced(upTo); }
  void renewed(uint64_t sentMs, uint64_t lastInvalidation, bool hasRoom) override;
  bool hasCacheRight() override { return cache_.valid(); }
  void disconnected() override;
  void ended(SessionId session) override;
  void recall(InodeId ino, uint64_t sequence) override;
  std::vector<InodeId> stillUsed(const std::vector<InodeId>& inos) override;
  kj::Promise<void> invalidate(schema::Callback::DropParams::Reader what,
                               schema::Callback::DropResults::Builder results) override;
  void accessed(schema::Callback::AccessedParams::Reader what) override { cache_.accessed(what); }
  kj::Promise<void> report(InodeId ino, uint64_t sequence,
                           schema::Callback::ReportResults::Builder results) override {
    return recalls_.report(ino, sequence, results);
  }
  void recallLocks(InodeId ino) override { locks_.recall(ino); }
  void breakLocks(const FileLock& holder) override { recovery_.breakLocks(holder); }
  kj::Promise<void> prepareHandover() override;

 private:
  KernelCache& kernel_;
  MetadataCache& cache_;
  OpLog& oplog_;
  DirectoryLeases& directoryLeases_;
  WriteBehind& writeBehind_;
  Locks& locks_;
  LeaseRecalls& recalls_;
  BulkRelease& bulkRelease_;
  InodeRefs& refs_;
  Recovery& recovery_;
};

}  // namespace dfs
