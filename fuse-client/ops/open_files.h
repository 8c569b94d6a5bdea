#pragma once
// Opens and closes file handles, and resolves them for ReadCalls, WriteCalls and LockCalls.
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names.

#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/ops/write_reporter.h"
#include "fuse-client/remote/session.h"

namespace dfs {

struct ResolvedHandle {
  // The state of an open handle. Valid until the next wait.
  FileHandle number;
  File& file;
  int flags;             // The flags of open(2).
  bool direct;           // See Vfs::Opened::direct.
  bool outlivedSession;  // The session in which the handle was opened has ended.
  bool lostLocks;        // Its locks ended with a session (S3), or were broken (G16).
  uint64_t lockEra;  // The session generation of the locks held through it, or 0 if there are none.
};

class OpenFiles {
 public:
  OpenFiles(Session& session, KernelCache& kernel, Accesses& accesses, FileTable& files,
            Locks& locks, SqliteFence& sqlite, Attributes& attributes, AttributeSetter& setter,
            WriteReporter& reporter, const VfsOptions& options);
  KJ_DISALLOW_COPY(OpenFiles);

  using Opened = Vfs::Opened;
  Opened newHandle(kj::Own<File> file, int flags, const Caller& caller);
  kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller);
  kj::Promise<Errno> release(FileHandle handle);
  Task<Errno> flush(FileHandle handle, uint64_t lockOwner);

  Outcome<ResolvedHandle> resolve(FileHandle handle);
  // Fails with INVAL if the handle is not open.

  bool mapperLostLocks(FileHandle handle);
  // Returns whether any handle in FileTable::mappersWith() has lost locks (S3).

  template <typename T> kj::Promise<T> underLocks(FileHandle handle, kj::Promise<T> call) {
    // If a lock of that handle is broken, it passes to another owner only after `call` has
    // ended (G16).
    return call.attach(locks_.holders().beginCall(handle));
  }
  void noteRead(const ResolvedHandle& open);
  // Updates the access time, unless the handle has O_NOATIME.

  void noteWritten(File& file) { reporter_.written(file); }

 private:
  using Which = PendingIo::Which;

  Task<Outcome<Opened>> openInKernel(InodeId ino, int flags, Caller caller);

  Session& session_;
  KernelCache& kernel_;
  Accesses& accesses_;
  FileTable& files_;
  Locks& locks_;
  SqliteFence& sqlite_;
  Attributes& attributes_;
  AttributeSetter& setter_;
  WriteReporter& reporter_;
  const bool directIo_;
  const bool parallelDirectWrites_;
};

}  // namespace dfs
