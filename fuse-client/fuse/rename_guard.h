#pragma once
// Keeps the kernel from deciding a rename by two lookups between which another mount has moved the
// file (V14).
//
// If the kernel finds one inode under both names, it returns 0 without a request. So the second
// lookup is answered with a *stand-in*: a separate node, without a timeout or lookup count, which
// serves only that rename. Any other use of a stand-in, except READLINK, fails with ESTALE, which
// makes the kernel repeat the lookup for most calls.
//
// Thread: the loop's. Owner: FuseOps; the arguments outlive it.

#include "common/async/task.h"
#include "fuse-client/fuse/caller.h"
#include "fuse-client/fuse/directory_places.h"

#include <kj/timer.h>

#include <unordered_map>

namespace dfs {

constexpr bool isStandIn(uint64_t node) {
  return node >> kNodeInodeBits >= kFirstStandInNumber;
}

class RenameGuard {
 public:
  struct Asker {
    int32_t tid;  // Zero for a thread of another PID namespace.
    uint32_t uid;
    kj::TimePoint at = kj::origin<kj::TimePoint>();  // When its LOOKUP arrived.
  };
  enum class Reply { ENTRY, STAND_IN, RETRY };  // RETRY means that the reply is ESTALE.

  RenameGuard(Vfs& vfs, kj::Timer& timer, CallerStatus& callers)
      : vfs_(vfs), timer_(timer), callers_(callers) {}
  KJ_DISALLOW_COPY(RenameGuard);

  Task<Reply> found(Asker by, EntryName name, Attr attr, bool isMovedDirectory);
  // Decides how to answer a LOOKUP that has found this entry.
  void callEnded(Asker by);
  // Call this when a name was absent, a RENAME has arrived, or a stand-in was refused.

  uint64_t newStandIn(InodeId ino);

 private:
  struct LastLookup {
    EntryName name;
    InodeId ino;
    uint32_t standIns = 0;  // The stand-ins given for that inode since this lookup.
    bool isRetried = false;
    kj::TimePoint answered = kj::origin<kj::TimePoint>();
  };

  LastLookup& lastOf(Asker by);
  Task<bool> isAnyGone(std::vector<EntryName> names, InodeId ino);

  Vfs& vfs_;
  kj::Timer& timer_;
  CallerStatus& callers_;
  std::unordered_map<uint64_t, LastLookup> recent_, older_;
  // By thread, or by user if the thread id is 0.

  uint8_t standIns_ = 0;
};

}  // namespace dfs
