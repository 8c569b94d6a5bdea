#pragma once
// Implements setattr: changes of mode, owner and times, and truncation.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/attr/truncator.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/locks.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

class AttributeSetter {
 public:
  AttributeSetter(KernelCache& kernel, Mutations& mutations, Accesses& accesses, FileTable& files,
                  Locks& locks, FileLeases& leases, Attributes& attributes, Truncator& truncator,
                  kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(AttributeSetter);

  kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                     Caller caller);
  // Implements Vfs::setattr. It runs to its end even if the promise is dropped.

 private:
  using Which = PendingIo::Which;

  Task<Outcome<Attr>> change(InodeId ino, SetAttr set, bool openForWrite, Caller caller);
  Task<Outcome<Attr>> maybeBeforeWrite(InodeId ino, SetAttr set, Caller caller);
  Task<Outcome<Attr>> cutAfterWrite(kj::Own<File> file, kj::Own<Growth> growth, SetAttr set,
                                    bool openForWrite, Caller caller);
  // Handles the truncation that follows a failed O_DIRECT write. It may come from the kernel, or
  // from the program itself.

  KernelCache& kernel_;
  Mutations& mutations_;
  Accesses& accesses_;
  FileTable& files_;
  Locks& locks_;
  FileLeases& leases_;
  Attributes& attributes_;
  Truncator& truncator_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
