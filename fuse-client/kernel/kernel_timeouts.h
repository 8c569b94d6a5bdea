#pragma once
// Tracks the attributes that the kernel may use for a while without asking (V5). There is one
// object for directories, and one for all other inodes.
//
// If a timeout is ended while a reply is in flight, the kernel discards that reply and checks the
// caller against the permissions that it had before. So a reply gets a timeout only if its
// permissions are the same as those: the kernel was first told them at least kStillMs ago, or has
// never had others. Times and sizes may have changed, because stat(2) takes them from its own
// reply.
//
// The kernel's copy of an ACL has no timeout of its own, and a LOOKUP of a new name would renew it
// together with the attributes (V8). The same notification drops both, so ACLs are tracked here
// too.
//
// Thread: the loop's. Owner: KernelCache.
// Invariants:
//   1. No timeout outlives the right to answer from the metadata cache (M2), or an ended() that
//      follows end().
//   2. A timeout starts when a program's thread takes the reply, however late. So each timeout is
//      ended by a notification, at the latest before that right ends or its record is evicted.
//      Invariant 1 relies on kLateMs only if this process cannot send the notification in time.
//   3. An inode gets no timeout while the kernel may have an outdated ACL for it.
//   4. Once that right is over, expired timeouts and ACLs are left alone. The change may have
//      returned already, and the notification would discard the very reply that brings the new
//      permissions.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"

#include <rpc-schema/namespace.capnp.h>

#include <kj/function.h>

#include <set>
#include <unordered_map>
#include <vector>

namespace dfs {

class KernelTimeouts {
 public:
  using Drop = kj::Function<kj::Maybe<kj::Promise<bool>>(InodeId ino)>;
  // Expires the inode's attributes. The kernel asks again once the promise resolves, or at once if
  // the result is null. The promise yields false if the kernel does not know the inode yet, because
  // the reply that introduces it is still in flight.

  KernelTimeouts(Clock& clock, uint64_t timeoutMs) : clock_(clock), timeoutMs_(timeoutMs) {}
  ~KernelTimeouts() noexcept(false) { gone_ = true; }
  KJ_DISALLOW_COPY(KernelTimeouts);

  void endBy(Drop drop) { drop_ = kj::mv(drop); }
  // Until this call, no timeouts are given.

  void hasOnly(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid);
  // Declares that the kernel will have only these permissions. Call this if the next reply is the
  // first about the inode, or reports a change by this mount, since the kernel always accepts such
  // replies.
  void seen(schema::Attr::Reader attr);
  // Call this before any reply carries these attributes, since they may change the permissions that
  // the kernel has.
  uint64_t give(schema::Attr::Reader attr, uint64_t rightEndsMs) {
    return give(InodeId(attr.getIno()), attr.getMode(), attr.getUid(), attr.getGid(), rightEndsMs);
  }
  uint64_t give(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid, uint64_t rightEndsMs);
  // Both return for how many ms the kernel may use the reply that is about to be written, or 0 if
  // it must ask each time.
  void written(InodeId ino);
  // Call this after writing that reply. If the process has stalled since give(), the timeout could
  // last too long, so it is ended at once.
  void end(InodeId ino);
  void endAll();  // Also marks every ACL as unwatched.
  void renewed(uint64_t rightEndsMs);

  void mayHaveAcl(InodeId ino, bool isWatched);
  // Call this before determining the reply to a request for an ACL. `isWatched` promises that
  // endWithAcl() or endAll() will be called before the ACL changes.
  void endWithAcl(InodeId ino);  // Call this before another mount's change.
  void forget(InodeId ino);      // Call this when the kernel has evicted the inode.

  bool ending() const { return !ending_.empty(); }
  kj::Promise<void> ended();
  // Resolves when all timeouts that were ended before this call are really over.

  static constexpr uint64_t kDirectoryMs = 100;
  // Short, because this mount's own changes of names often end these timeouts.

  static constexpr uint64_t kFileMs = 500;
  static constexpr uint64_t kStillMs = 20;
  static constexpr uint64_t kLateMs = 1'000;

 private:
  struct Told {
    uint32_t mode = 0, uid = 0, gid = 0;
    uint64_t sinceMs = 0;
    // Since when the kernel has had these permissions. 0 means that it may have others, and 1 that
    // it never had others.

    uint64_t untilMs = 0;
    // When the kernel asks again, unless a thread is later than kLateMs. 0 means that the timeout
    // has been ended.

    uint64_t seenMs = 0;  // If `sinceMs` is 0, when these permissions first went into a reply.
    bool areRights(uint32_t itsMode, uint32_t itsUid, uint32_t itsGid) const {
      return mode == itsMode && uid == itsUid && gid == itsGid;
    }
  };
  struct KeptAcl {
    uint64_t request = 0;  // The number of the last request for the ACL.
    bool isWatched = true;
  };
  Told& record(uint64_t ino);
  void evictUnused();
  void endTimeouts();
  Task<void> inBatches(std::vector<InodeId> inodes, kj::Function<void(InodeId)> endOne);
  // Bounds the notifications in flight, so that none times out in a queue. ended() waits for all.
  Task<void> endBeforeRightEnds();
  bool hasRight() { return clock_.bootMs() < rightEndsMs_; }
  void expire(InodeId ino, Told& told);
  uint64_t msUntilStill(InodeId ino);
  void endAcl(InodeId ino, KeptAcl& acl);
  Task<void> dropAcl(InodeId ino, uint64_t request, uint64_t number);
  void finished(uint64_t number);
  Task<void> endLater(InodeId ino, uint64_t untilMs, uint64_t number, kj::Promise<bool> dropped);
  kj::Promise<void> endedUpTo(uint64_t number);

  Clock& clock_;
  bool gone_ = false;
  const uint64_t timeoutMs_;
  kj::Maybe<Drop> drop_;
  std::unordered_map<uint64_t, Told> told_;  // By inode.
  size_t sweepAt_ = 1024;                    // At this size of `told_`, old entries are evicted.
  std::unordered_map<uint64_t, KeptAcl> acls_;
  // The inodes for which the kernel may have cached an ACL, or its absence.

  uint64_t aclRequests_ = 0;
  uint64_t rightEndsMs_ = 0;
  bool watchesRight_ = false;
  std::set<uint64_t> ending_;  // The numbers of the invalidations in progress.
  uint64_t ends_ = 0;
  Signal over_;
  BackgroundTasks tasks_{"the kernel's cached attributes could not be invalidated"};
};

}  // namespace dfs
