#pragma once
// Removes a file's set-id bits and capabilities before it is modified, as a local file system does.
//
// Thread: the loop's. Owner: Client. All calls need the file's lease; their references outlive them.

#include "fuse-client/attr/xattrs.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

struct Requester {
  // For whom a file is modified.
  kj::Maybe<Caller> unprivileged;  // who may not keep set-id bits
  uint64_t onlyEra = 0;            // of the file locks under which it was asked; 0: any

  bool allowsEra(uint64_t era) const { return onlyEra == 0 || onlyEra == era; }
};

class Privileges {
 public:
  Privileges(KernelCache& kernel, Mutations& mutations, Xattrs& xattrs);
  KJ_DISALLOW_COPY(Privileges);

  Task<Errno> drop(kj::Own<File> file, const kj::Maybe<Caller>& unprivileged,
                   const LeaseUse& use);                                // both of the following
  Task<Errno> dropCapability(kj::Own<File> file, const LeaseUse& use);  // also for root
  Task<Errno> dropSetId(kj::Own<File> file, const Caller& by, const LeaseUse& use);

 private:
  KernelCache& kernel_;
  Mutations& mutations_;
  Xattrs& xattrs_;
};

}  // namespace dfs
