#pragma once
// Keeps O_APPEND atomic when the kernel splits one write(2) into two WRITEs. It holds the lease
// until the second WRITE arrives, or until the calling thread must have returned.
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/file/leased_file.h"
#include "fuse-client/kernel/kernel_cache.h"

namespace dfs {

class SplitAppends {
 public:
  SplitAppends(Clock& clock, KernelCache& kernel, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(SplitAppends);

  static bool mayBeSplit(uint64_t offset, uint64_t bytes, bool direct);
  // Takes the offset and size as the kernel sent them.
  void expectRest(LeasedFile& leased, uint64_t request, int32_t tid);
  // Call it before the PendingIo::Request with the id `request` is answered.
  void hurry(bool on) { hurries_ = on; }  // While on, acts as if all leases were recalled.

 private:
  Task<void> awaitRest(LeasedFile leased, uint64_t request, int32_t tid);
  bool mayBeInCall(int32_t tid, uint64_t ranNs);
  // Returns true if the thread may still be in its write(2), judging by how little it has run.
  // `ranNs` is its run time when its WRITE was answered.

  Clock& clock_;
  KernelCache& kernel_;
  kj::TaskSet& tasks_;
  bool hurries_ = false;
};

}  // namespace dfs
