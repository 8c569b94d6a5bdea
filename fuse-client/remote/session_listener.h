#pragma once
// The interface through which a Session's events and the name server's callbacks reach the layers
// above it.
//
// Thread: the loop's.

#include "common/cluster/moment.h"
#include "common/posix/file_lock.h"

#include <kj/async.h>
#include <rpc-schema/namespace.capnp.h>

#include <vector>

namespace dfs {

struct Claims {
  // What a client holds. The name server takes back whatever the client does not claim at an
  // attach.
  struct Lease {
    InodeId ino;
    uint64_t sequence;  // Zero claims only the pin, and no lease.
    bool pinned;
    bool isNew = false;  // The name server may not know the inode yet.
  };
  std::vector<Lease> leases;
  std::vector<FileLock> locks;
};

class SessionListener {
 public:
  virtual kj::Promise<void> attaching() = 0;
  // Called before each attach. Resolves when all caches are empty (M5).
  virtual void attached(bool allowsWriteBehind) = 0;
  virtual kj::Promise<void> beforeClaims(schema::Session::Client server) = 0;
  // Repeats the commands that an earlier leader may have lost (Y9).
  virtual Claims claims() = 0;
  virtual void addInheritedWork(schema::Session::TakeOverParams::Builder to) = 0;
  virtual void tookOver(schema::Session::TakeOverResults::Reader answer) = 0;
  // These two concern the queued commands and the unsynced files of a crashed process (U8).
  virtual void logSynced(const Moment& upTo) = 0;
  // The name server's log is on disk up to that position.
  virtual void renewed(uint64_t sentMs, uint64_t lastInvalidation, bool hasRoom) = 0;
  // Passes on the reply to Session.renew. `sentMs` is the bootMs at which the request was sent.
  virtual bool hasCacheRight() = 0;
  // Returns whether the client may answer from its metadata cache at this moment (M2).
  virtual void disconnected() = 0;
  virtual void ended(SessionId session) = 0;
  // Reports that the session has ended (S3), before any call of the next session.

  // These implement the methods of schema::Callback.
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
