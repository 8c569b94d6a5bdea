#pragma once
// Keeps O_APPEND atomic when the kernel splits one write(2) into two WRITEs: holds the lease until the
// second arrives, or the calling thread must have returned.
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

  static bool mayBeSplit(uint64_t offset, uint64_t bytes, bool direct);  // as the kernel sent it
  void expectRest(LeasedFile& leased, uint64_t request, int32_t tid);
  // Before that PendingIo::Request is answered.
  void hurry(bool on) { hurries_ = on; }  // as if all leases were recalled

 private:
  Task<void> awaitRest(LeasedFile leased, uint64_t request, int32_t tid);
  bool mayBeInCall(int32_t tid, uint64_t ranNs);
  // A thread that had run so long when its WRITE was answered: perhaps it has not gone on yet.

  Clock& clock_;
  KernelCache& kernel_;
  kj::TaskSet& tasks_;
  bool hurries_ = false;
};

}  // namespace dfs
