#pragma once
// Starts and stops the client. Startup opens the session and finds the mount's root. Shutdown saves
// everything and closes the session.
//
// Thread: the loop's. Owner: Client; the parts outlive it.
// Invariant: a shutdown ends the session even if something could not be saved, and throws
// afterwards.

#include "fuse-client/client/client_transfer.h"
#include "fuse-client/client/housekeeper.h"
#include "fuse-client/client/session_events.h"
#include "fuse-client/disk_cache/disk_cache.h"
#include "fuse-client/file/file_syncer.h"
#include "fuse-client/history/inode_router.h"
#include "fuse-client/ops/write_reporter.h"

namespace dfs {

class ClientLifecycle {
 public:
  struct Parts {
    Clock& clock;
    const VfsOptions& options;
    Session& session;
    KernelCache& kernel;
    MetadataCache& cache;
    Accesses& accesses;
    OpLog& oplog;
    FileTable& files;
    FileSyncer& syncer;
    Attributes& attributes;
    InodeRefs& refs;
    WriteReporter& reporter;
    PastTree& pastTree;
    InodeRouter& router;
    Housekeeper& housekeeper;
    SessionEvents& events;
    ClientTransfer& transfer;
    Recovery& recovery;
    kj::TaskSet& tasks;
    DiskCache* diskCache;  // Null if there is no disk cache.
  };
  explicit ClientLifecycle(const Parts& parts) : parts_(parts) {}
  KJ_DISALLOW_COPY(ClientLifecycle);

  kj::Promise<void> start();  // Implements Vfs::attach. A restored client only resumes.
  bool isIdle();
  Task<Errno> saveOwnChanges(uint64_t stallMsMax);  // Implements Vfs::saveOwnChanges.
  kj::Promise<void> syncAll();
  Task<void> stop();  // Implements Vfs::detach.

 private:
  Task<void> startFresh();
  Task<void> enterSubtree();
  Task<void> findRoot();
  kj::Promise<void> unlessLockedOut(kj::Promise<void> saving);
  // Waits for `saving`, unless the client is locked out of the cluster. Throws if the lockout
  // leaves something unsaved.

  Task<Errno> saveUnsaved(std::shared_ptr<uint64_t> progressMs);
  // Sets `*progressMs` to the current bootMs after each file.

  Task<void> saveBeforeEnd();
  Task<void> endSession();

  const Parts parts_;
};

}  // namespace dfs
