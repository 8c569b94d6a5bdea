#pragma once
// Keeps a conversion out of the share of the space that is kept for history (H14). Its writes look
// like a user's to the stores, so nothing else would.
//
// Thread: the loop's. Owner: the verb; it outlives its promises, and the job outlives it.

#include "common/async/waiting.h"
#include "fuse-client/vfs/policies.h"
#include "tools/files/job.h"

#include <map>

namespace dfs {

uint64_t bytesBesideHistory(const PolicyOutlook& outlook);  // that may be written under that policy

class SpareRoom {
 public:
  SpareRoom(Job& job, InodeId root, Operand top) : job_(job), root_(root), top_(kj::mv(top)) {}
  KJ_DISALLOW_COPY(SpareRoom);

  Task<bool> reserve(StoragePolicy policy, uint64_t bytes);
  // Returns false if they do not fit. Otherwise settle() must follow when the write has ended.
  void settle(StoragePolicy policy, uint64_t reserved, uint64_t written);

 private:
  // All amounts count each replica, since policies share the disks.
  struct Measured {
    uint64_t replicas = 0;
    uint64_t limit = 0;  // for takenBytes_
    uint64_t atMs = 0;
  };
  uint64_t nowMs() const { return job_.remote().env().clock.bootMs(); }

  Job& job_;
  const InodeId root_;
  const Operand top_;
  FifoLock measuring_;
  std::map<StoragePolicy, Measured> measured_;
  uint64_t takenBytes_ = 0;    // written or reserved, since the start
  uint64_t writtenBytes_ = 0;  // of these
};

}  // namespace dfs
