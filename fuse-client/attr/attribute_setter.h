#pragma once
// setattr: mode, owner, times and truncation.
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

class AttributeSetter {
 public:
  AttributeSetter(Env& env, KernelCache& kernel, Mutations& mutations, Accesses& accesses,
                  FileTable& files, Locks& locks, Flusher& flusher, FileLeases& leases,
                  Attributes& attributes, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(AttributeSetter);

  kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                     Caller caller);
  // As Vfs::setattr. Runs to its end even if the promise is dropped.
  Task<Outcome<Attr>> resize(kj::Own<File> file, SetAttr set, bool openForWrite, Caller caller,
                             kj::Own<Growth> undoes = {});
  // undoes: AGAIN if somebody else has changed the file meanwhile.

 private:
  using Which = PendingIo::Which;

  Task<Outcome<Attr>> change(InodeId ino, SetAttr set, bool openForWrite, Caller caller);
  Task<Outcome<Attr>> maybeBeforeWrite(InodeId ino, SetAttr set, Caller caller);
  Task<Outcome<Attr>> cutAfterWrite(kj::Own<File> file, kj::Own<Growth> growth, SetAttr set,
                                    bool openForWrite, Caller caller);
  // The truncation that follows a failed O_DIRECT write: the kernel's, or one that the program makes itself.
  Task<bool> isProgramsCut(kj::Own<File> file, uint64_t size, int32_t tid);

  Env& env_;
  KernelCache& kernel_;
  Mutations& mutations_;
  Accesses& accesses_;
  FileTable& files_;
  Locks& locks_;
  Flusher& flusher_;
  FileLeases& leases_;
  Attributes& attributes_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
