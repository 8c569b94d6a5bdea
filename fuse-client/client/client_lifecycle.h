#pragma once
// Start-up and shutdown of the client: opens the session and finds the mount's root; saves everything and closes the session.
//
// Thread: the loop's. Owner: Client; the parts outlive it.
// Invariant: a shutdown ends the session even if something could not be saved, and throws afterwards.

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
    DiskCache* diskCache;  // null: there is none
  };
  explicit ClientLifecycle(const Parts& parts) : parts_(parts) {}
  KJ_DISALLOW_COPY(ClientLifecycle);

  kj::Promise<void> start();  // as Vfs::attach; a restored client only resumes
  bool isIdle();
  Task<Errno> saveOwnChanges(uint64_t stallMsMax);  // as in Vfs
  kj::Promise<void> syncAll();
  Task<void> stop();  // as Vfs::detach

 private:
  Task<void> startFresh();
  Task<void> enterSubtree();
  Task<void> findRoot();
  kj::Promise<void> unlessLockedOut(kj::Promise<void> saving);
  // Throws if a lockout leaves something unsaved.
  Task<Errno> saveUnsaved(
      std::shared_ptr<uint64_t> progressMs);  // sets it to bootMs after each file
  Task<void> saveBeforeEnd();
  Task<void> endSession();

  const Parts parts_;
};

}  // namespace dfs
