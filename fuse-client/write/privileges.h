#pragma once
// Removes a file's set-id bits and capabilities before it is modified, as a local file system does.
//
// Thread: the loop's. Owner: Client. Await calls through LeasedFile::wait(); their reference
// arguments must outlive them.

#include "fuse-client/attr/xattrs.h"
#include "fuse-client/file/leased_file.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

struct Requester {
  // The party on whose behalf a file is modified.
  kj::Maybe<Caller> unprivileged;  // Set for a caller whose writes must clear set-id bits.
  uint64_t onlyEra = 0;
  // The session generation of the file locks under which the request was made. Zero allows any.

  bool allowsEra(uint64_t era) const { return onlyEra == 0 || onlyEra == era; }
};

class Privileges {
 public:
  Privileges(KernelCache& kernel, Mutations& mutations, Xattrs& xattrs);
  KJ_DISALLOW_COPY(Privileges);

  static bool mustDropSetId(const File& file, const Requester& requester);

  Task<Errno> drop(LeasedFile& leased, const Requester& requester);
  // Calls the next two as needed.
  Task<Errno> dropCapability(LeasedFile& leased);  // Applies to root too.
  Task<Errno> dropSetId(LeasedFile& leased, const Requester& requester);
  // REQUIRES: mustDropSetId()
  Task<Errno> dropSetIdUnleased(InodeId ino, uint32_t uid);
  // Clears both bits, so that a restricted client can get the lease (A18). Fails with PERM if a bit
  // remains.

 private:
  kj::Promise<Applied> sendDropSetId(InodeId ino, const Caller& caller);

  KernelCache& kernel_;
  Mutations& mutations_;
  Xattrs& xattrs_;
};

}  // namespace dfs
