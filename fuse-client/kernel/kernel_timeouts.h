#pragma once
// By which attributes the kernel goes for a while without asking (V5): one object for directories, one for all else.
//
// An answer that is on its way when a timeout is ended counts for nothing, and the kernel lets programs in by the rights that it had
// before. So there is a timeout only where these are the same: in answers with rights that it was first told kStillMs ago, or the only
// ones that it ever had.
// Times and sizes may have changed since: stat(2) takes them from its own answer.
//
// The kernel's copy of an ACL has no timeout of its own, and a LOOKUP of a new name would renew it together with the attributes (V8).
// The same notification drops both, so ACLs are tracked here too.
//
// Thread: the loop's. Owner: KernelCache.
// Invariants:
//   1. No timeout outlives the right to answer from memory (M2), nor ended() after end().
//   2. A timeout counts from when a program's thread takes the reply, however late. So each one is ended by a notification, at the latest
//      before that right ends or its record is evicted. Only if this process cannot send it in time does invariant 1 rely on kLateMs.
//   3. An inode gets no timeout while the kernel may have an outdated ACL of it.
//   4. Once that right is over, expired timeouts and ACLs are left alone. The change may have returned already, and the notification would
//      discard the very answer that brings the new rights.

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
  // From when it resolves the kernel asks again; null: from now on. False: it does not know the inode, and an answer that tells of it
  // is on its way.

  KernelTimeouts(Clock& clock, uint64_t timeoutMs) : clock_(clock), timeoutMs_(timeoutMs) {}
  ~KernelTimeouts() noexcept(false) { gone_ = true; }
  KJ_DISALLOW_COPY(KernelTimeouts);

  void endBy(Drop drop) { drop_ = kj::mv(drop); }
  // Without one there are none.

  void hasOnly(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid);
  // The next answer is the first that tells the kernel of it, or tells of a change by this mount: it takes that in any case.
  void seen(schema::Attr::Reader attr);
  // Before the kernel is told them in any answer: from then on it may have other rights.
  uint64_t give(schema::Attr::Reader attr, uint64_t rightEndsMs) {
    return give(InodeId(attr.getIno()), attr.getMode(), attr.getUid(), attr.getGid(), rightEndsMs);
  }
  uint64_t give(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid, uint64_t rightEndsMs);
  // How many ms the kernel may go by the answer that is about to be written; 0: it has to ask.
  void written(InodeId ino);
  // That answer: if the process stood still meanwhile the timeout may last too long, and ends at once.
  void end(InodeId ino);
  void endAll();  // every ACL counts as unwatched from now on
  void renewed(uint64_t rightEndsMs);

  void mayHaveAcl(InodeId ino, bool isWatched);
  // Before the answer is determined. isWatched: endWithAcl() or endAll() will come before it changes.
  void endWithAcl(InodeId ino);  // before another mount's change
  void forget(InodeId ino);      // the kernel has evicted it

  bool ending() const { return !ending_.empty(); }
  kj::Promise<void> ended();
  // All that were to end before this call have.

  static constexpr uint64_t kDirectoryMs = 100;  // this mount's own changes of names end them often
  static constexpr uint64_t kFileMs = 500;
  static constexpr uint64_t kStillMs = 20;
  static constexpr uint64_t kLateMs = 1'000;

 private:
  struct Told {
    uint32_t mode = 0, uid = 0, gid = 0;
    uint64_t sinceMs = 0;  // the kernel has had these; 0: perhaps it has others, 1: it never had any
    uint64_t untilMs = 0;  // when it asks again, unless a thread is later than kLateMs; 0: ended
    uint64_t seenMs = 0;   // when these first went into an answer, if sinceMs is 0
    bool areRights(uint32_t itsMode, uint32_t itsUid, uint32_t itsGid) const {
      return mode == itsMode && uid == itsUid && gid == itsGid;
    }
  };
  struct KeptAcl {
    uint64_t request = 0;  // the number of the last one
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
  std::unordered_map<uint64_t, Told> told_;  // by inode
  size_t sweepAt_ = 1024;                    // of told_: then those that were told long ago go
  std::unordered_map<uint64_t, KeptAcl>
      acls_;  // by inode: the kernel may have one, or know that there is none
  uint64_t aclRequests_ = 0;
  uint64_t rightEndsMs_ = 0;
  bool watchesRight_ = false;
  std::set<uint64_t> ending_;                // by number
  uint64_t ends_ = 0;
  Signal over_;
  BackgroundTasks tasks_{"the kernel's cached attributes could not be invalidated"};
};

}  // namespace dfs
