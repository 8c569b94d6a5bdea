#pragma once
// The calls that write or sync through a handle. This class checks their arguments, applies the
// open flags, and refuses a handle whose locks (S3) or earlier writes (Y11) were lost.
//
// Thread: the loop's. Owner: Client. Each call implements the Vfs method of the same name.

#include "fuse-client/file/file_syncer.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/open_files.h"
#include "fuse-client/write/allocator.h"
#include "fuse-client/write/range_copier.h"
#include "fuse-client/write/writer.h"

namespace dfs {

class WriteCalls {
 public:
  WriteCalls(FileTable& files, FileSyncer& syncer, Writer& writer, Allocator& allocator,
             RangeCopier& copier, InodeRefs& refs, OpenFiles& openFiles, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(WriteCalls);

  kj::Promise<Outcome<uint32_t>> write(FileHandle handle, uint64_t offset, kj::Array<kj::byte> data,
                                       WriteHow how, kj::Maybe<Caller> unprivileged);
  kj::Promise<Errno> fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                               uint64_t bytes, bool keepSize, kj::Maybe<Caller> unprivileged);
  kj::Promise<Outcome<uint64_t>> copyRange(FileHandle from, uint64_t fromOffset, FileHandle to,
                                           uint64_t toOffset, uint64_t bytes,
                                           kj::Maybe<Caller> unprivileged);
  kj::Promise<Outcome<uint64_t>> cloneKept(InodeId from, uint64_t snapshot, BlockMap rows,
                                           uint64_t fromOffset, FileHandle to, uint64_t toOffset,
                                           uint64_t bytes, kj::Maybe<Caller> unprivileged);
  // Like copyRange(), from an inode in history or in a snapshot. Returns 0 if nothing at this
  // offset can be copied by reference.
  kj::Promise<Errno> fsync(InodeId ino, bool dataOnly, FileHandle handle);

 private:
  FileTable& files_;
  FileSyncer& syncer_;
  Writer& writer_;
  Allocator& allocator_;
  RangeCopier& copier_;
  InodeRefs& refs_;
  OpenFiles& openFiles_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
