#pragma once
// Keeps the conversion of files to a new policy out of the share of the space that is reserved for
// history (H14). The stores cannot do that, because its writes look like a user's to them.
//
// Thread: the loop's.
// Owner: the subcommand. The object outlives its promises, and the job outlives the object.

#include "common/async/waiting.h"
#include "fuse-client/vfs/policies.h"
#include "tools/files/job.h"

#include <map>

namespace dfs {

uint64_t bytesBesideHistory(const PolicyOutlook& outlook);
// Returns how many bytes may be written under the outlook's policy without using that share.

class SpareRoom {
 public:
  SpareRoom(Job& job, InodeId root, Operand top) : job_(job), root_(root), top_(kj::mv(top)) {}
  KJ_DISALLOW_COPY(SpareRoom);

  Task<bool> reserve(StoragePolicy policy, uint64_t bytes);
  // Returns false if the bytes do not fit. Otherwise settle() must follow when the write has ended.

  void settle(StoragePolicy policy, uint64_t reserved, uint64_t written);

 private:
  // All amounts count each replica, since policies share the disks.
  struct Measured {
    uint64_t replicas = 0;
    uint64_t limit = 0;  // The most that takenBytes_ may reach.
    uint64_t atMs = 0;
  };
  uint64_t nowMs() const { return job_.remote().env().clock.bootMs(); }

  Job& job_;
  const InodeId root_;
  const Operand top_;
  FifoLock measuring_;
  std::map<StoragePolicy, Measured> measured_;
  uint64_t takenBytes_ = 0;    // The bytes written or reserved since the start.
  uint64_t writtenBytes_ = 0;  // The part of takenBytes_ that has been written.
};

}  // namespace dfs
