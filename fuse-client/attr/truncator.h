#pragma once
// Changes a file's size, for truncate(2) and to roll back a call that failed after extending the
// file.
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/kernel/kernel_cache.h"

namespace dfs {

class Truncator {
 public:
  Truncator(Clock& clock, KernelCache& kernel, FileLeases& leases, Attributes& attributes);
  KJ_DISALLOW_COPY(Truncator);

  Task<Outcome<Attr>> resize(kj::Own<File> file, SetAttr set, bool openForWrite, Caller caller,
                             kj::Own<Growth> undoes = {});
  // `openForWrite` means that a writable descriptor stands in for the permission, as in ftruncate.
  // If `undoes` is given, fails with AGAIN if another call has changed the file since that growth.

  // These two handle the truncation that follows a failed O_DIRECT write (V10).
  Task<bool> isProgramsCut(kj::Own<File> file, uint64_t size, int32_t tid);
  // Returns true if the program has asked for the truncation, and false if the kernel has.

  Task<Outcome<Attr>> undoWrite(kj::Own<File> file, kj::Own<Growth> growth, SetAttr set);

 private:
  using Which = PendingIo::Which;

  Clock& clock_;
  KernelCache& kernel_;
  FileLeases& leases_;
  Attributes& attributes_;
};

}  // namespace dfs
