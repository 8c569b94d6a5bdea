#pragma once
// Runs the calls whose replies change the kernel's size of a file inside a KernelFile::Call (V7).
// Without a kernel, or for anything but a regular file, the work just runs.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/reader.h"

namespace dfs {

class KernelCalls {
 public:
  KernelCalls(InodeMap& inodes, FileTable& files, Reader& reader)
      : inodes_(inodes), files_(files), reader_(reader) {}
  KJ_DISALLOW_COPY(KernelCalls);

  template <typename T> using Work = kj::Function<kj::Promise<Outcome<T>>()>;

  Task<Outcome<uint32_t>> write(FileHandle handle, uint64_t offset, uint64_t bytes, WriteHow how,
                                Work<uint32_t> work);
  Task<Outcome<uint64_t>> extend(FileHandle handle, uint64_t offset, Work<uint64_t> work);
  // `work` returns a byte count n, such that the file then has at least `offset` + n bytes.
  Task<Outcome<Attr>> setAttributes(InodeId ino, int32_t tid, Work<Attr> work);

 private:
  InodeMap& inodes_;
  FileTable& files_;
  Reader& reader_;
};

}  // namespace dfs
