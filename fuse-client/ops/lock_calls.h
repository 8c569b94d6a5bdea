#pragma once
// Takes and tests file locks through a handle. Taking a lock also invalidates the kernel's stale
// pages of the file (V6).
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names.

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/ops/open_files.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class LockCalls {
 public:
  LockCalls(Clock& clock, SoftTimeout soft, MetadataCache& cache, MetadataClient& metadata,
            FileTable& files, Locks& locks, OpenFiles& openFiles);
  KJ_DISALLOW_COPY(LockCalls);

  kj::Promise<Errno> lock(FileHandle handle, FileLock lock, bool wait,
                          kj::Promise<void> interrupted);
  kj::Promise<Outcome<FileLock>> testLock(FileHandle handle, FileLock lock);
  kj::Promise<Outcome<LockBlocker>> blockerOf(FileHandle handle, FileLock lock);

 private:
  Task<Errno> lockedPages(kj::Own<File> file, kj::Promise<Errno> locked, bool wasUndisturbed);
  Task<bool> hasOldPages(kj::Own<File> file);  // Also yields true if that cannot be determined.

  Clock& clock_;
  const SoftTimeout soft_;
  MetadataCache& cache_;
  MetadataClient& metadata_;
  FileTable& files_;
  Locks& locks_;
  OpenFiles& openFiles_;
};

}  // namespace dfs
