#pragma once
// The calls that read through a handle. A read fails if the handle's locks (S3) or the file's
// writes (Y11) are lost while it runs.
//
// Thread: the loop's. Owner: Client. Each call implements the Vfs method of the same name.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/reader.h"
#include "fuse-client/file/seeker.h"
#include "fuse-client/ops/open_files.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class ReadCalls {
 public:
  ReadCalls(Session& session, FileTable& files, Reader& reader, Seeker& seeker,
            Attributes& attributes, OpenFiles& openFiles);
  KJ_DISALLOW_COPY(ReadCalls);

  kj::Promise<Outcome<Attr>> getattrToRead(InodeId ino, FileHandle handle, int32_t tid);
  kj::Promise<Outcome<kj::Array<kj::byte>>> read(FileHandle handle, uint64_t offset, uint32_t bytes,
                                                 ReadHow how = {});
  kj::Promise<Outcome<kj::Maybe<uint64_t>>> seek(FileHandle handle, uint64_t offset, bool data);
  // Implements SEEK_DATA if `data` is set, and SEEK_HOLE otherwise. Null stands for ENXIO.

  bool leaveCopyToKernel(FileHandle from, uint64_t bytes);
  void closing(FileHandle handle);  // Must be called before the handle is released.

 private:
  Session& session_;
  FileTable& files_;
  Reader& reader_;
  Seeker& seeker_;
  Attributes& attributes_;
  OpenFiles& openFiles_;
};

}  // namespace dfs
