#pragma once
// The calls on open files. Resolves the handle, refuses it if its locks (S3) or earlier writes (Y11) were lost, and passes the call on.
//
// Thread: the loop's. Owner: Client. Calls are as the Vfs's of the same name.

#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/file/reader.h"
#include "fuse-client/file/seeker.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/allocator.h"
#include "fuse-client/write/range_copier.h"
#include "fuse-client/write/writer.h"

namespace dfs {

class OpenFiles {
 public:
  OpenFiles(Session& session, KernelCache& kernel, Accesses& accesses, FileTable& files,
            Locks& locks, SqliteFence& sqlite, Flusher& flusher, Reader& reader, Seeker& seeker,
            Attributes& attributes, AttributeSetter& setter, Writer& writer, Allocator& allocator,
            RangeCopier& copier, InodeRefs& refs, kj::TaskSet& tasks, bool directIo);
  KJ_DISALLOW_COPY(OpenFiles);

  using Opened = Vfs::Opened;
  Opened newHandle(kj::Own<File> file, int flags);
  kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller);
  kj::Promise<Errno> release(FileHandle handle);
  Task<Errno> flush(FileHandle handle, uint64_t lockOwner);
  kj::Promise<Errno> fsync(InodeId ino, bool dataOnly, FileHandle handle);

  kj::Promise<Outcome<Attr>> getattrToRead(InodeId ino, FileHandle handle, int32_t tid);
  kj::Promise<Outcome<kj::Array<kj::byte>>> read(FileHandle handle, uint64_t offset, uint32_t bytes,
                                                 ReadHow how = {});
  kj::Promise<Outcome<kj::Maybe<uint64_t>>> seek(FileHandle handle, uint64_t offset, bool data);

  kj::Promise<Outcome<uint32_t>> write(FileHandle handle, uint64_t offset, kj::Array<kj::byte> data,
                                       WriteHow how, kj::Maybe<Caller> unprivileged);
  kj::Promise<Errno> fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                               uint64_t bytes, bool keepSize, kj::Maybe<Caller> unprivileged);
  kj::Promise<Outcome<uint64_t>> copyRange(FileHandle from, uint64_t fromOffset, FileHandle to,
                                           uint64_t toOffset, uint64_t bytes,
                                           kj::Maybe<Caller> unprivileged);
  bool leaveCopyToKernel(FileHandle from, uint64_t bytes);
  kj::Promise<Outcome<uint64_t>> cloneKept(InodeId from, uint64_t snapshot, BlockMap rows,
                                           uint64_t fromOffset, FileHandle to, uint64_t toOffset,
                                           uint64_t bytes, kj::Maybe<Caller> unprivileged);
  // As copyRange(), from an inode that only history has. 0: nothing here can go by reference.

  kj::Promise<Errno> lock(FileHandle handle, FileLock lock, bool wait,
                          kj::Promise<void> interrupted);
  kj::Promise<Outcome<FileLock>> testLock(FileHandle handle, FileLock lock);

 private:
  using Which = PendingIo::Which;

  Task<Outcome<Opened>> openInKernel(InodeId ino, int flags);
  Errno writeRefusal(FileHandle handle);
  void readThrough(InodeId ino, FileHandle handle);
  // That descriptor reads: an access, unless it was opened with O_NOATIME.
  Task<Errno> lockedPages(kj::Own<File> file, kj::Promise<Errno> locked, bool wasUndisturbed);

  Session& session_;
  KernelCache& kernel_;
  Accesses& accesses_;
  FileTable& files_;
  Locks& locks_;
  SqliteFence& sqlite_;
  Flusher& flusher_;
  Reader& reader_;
  Seeker& seeker_;
  Attributes& attributes_;
  AttributeSetter& setter_;
  Writer& writer_;
  Allocator& allocator_;
  RangeCopier& copier_;
  InodeRefs& refs_;
  kj::TaskSet& tasks_;
  const bool directIo_;
};

}  // namespace dfs
