#pragma once
// How the life of a Session and the name server's callbacks reach the layers above it.
//
// Thread: the loop's.

#include "common/cluster/moment.h"
#include "common/posix/file_lock.h"

#include <kj/async.h>
#include <rpc-schema/namespace.capnp.h>

#include <vector>

namespace dfs {

struct Claims {
  // What a client holds. The name server takes back whatever an attach does not claim.
  struct Lease {
    InodeId ino;
    uint64_t sequence;  // 0: no lease, only the pin
    bool pinned;
    bool isNew = false;  // the name server may not know the inode yet
  };
  std::vector<Lease> leases;
  std::vector<FileLock> locks;
};

class SessionListener {
 public:
  virtual kj::Promise<void> attaching() = 0;
  // Before each attach. Resolves when all caches are empty (M5).
  virtual void attached(bool allowsWriteBehind) = 0;
  virtual kj::Promise<void> beforeClaims(schema::Session::Client server) = 0;
  // It repeats the commands that an earlier leader may have lost (Y9).
  virtual Claims claims() = 0;
  virtual void addInheritedWork(schema::Session::TakeOverParams::Builder to) = 0;
  virtual void tookOver(schema::Session::TakeOverResults::Reader answer) = 0;
  // These concern the queued commands and the unsynced files of a crashed process (U8).
  virtual void logSynced(const Moment& upTo) = 0;  // at the name server
  virtual void renewed(uint64_t sentMs, uint64_t lastInvalidation, bool hasRoom) = 0;
  // As Session.renew answers. sentMs: bootMs.
  virtual bool hasCacheRight() = 0;  // now (M2)
  virtual void disconnected() = 0;
  virtual void ended(SessionId session) = 0;
  // S3. Called before any call of the next session.

  // As the methods of schema::Callback.
  virtual void recall(InodeId ino, uint64_t sequence) = 0;
  virtual kj::Promise<void> report(InodeId ino, uint64_t sequence,
                                   schema::Callback::ReportResults::Builder results) = 0;
  virtual void recallLocks(InodeId ino) = 0;
  virtual void breakLocks(const FileLock& holder) = 0;
  virtual std::vector<InodeId> stillUsed(const std::vector<InodeId>& inos) = 0;
  virtual kj::Promise<void> invalidate(schema::Callback::DropParams::Reader what,
                                       schema::Callback::DropResults::Builder results) = 0;
  virtual void accessed(schema::Callback::AccessedParams::Reader what) = 0;
  virtual kj::Promise<void> prepareHandover() = 0;
};

}  // namespace dfs
