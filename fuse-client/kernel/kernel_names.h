#pragma once
// Decides for how long the kernel may use a name, present or absent, without asking (V4). Without a
// LOOKUP the kernel also uses its cached owner and ACLs, to decide who may change a mode or remove
// an entry from a sticky directory.
//
// If names can be expired by a notification (endBy()), the timeout is long, and they are remembered
// here until it is over. Otherwise it is so short that another mount's change can wait it out. That
// still saves most lookups, because a program names a file several times in a row, and its
// directories with each file.
//
// Where other mounts change names, a timeout only delays them, so those names get none for a while.
// If they change many names that cannot be expired, no name gets one for a while.
//
// Thread: the loop's. Owner: KernelCache.
// Invariants:
//   1. No timeout outlives the right to answer from the metadata cache (M2), or an over() that
//      follows drop().
//   2. A timeout starts when a program's thread takes the reply, and the kernel rounds it up by up
//      to two ticks. So over() waits for threads that have not been scheduled since their reply
//      (LateThreads), and only then expires names.

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/cluster/moment.h"
#include "fuse-client/kernel/late_threads.h"

#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace dfs {

class KernelNames {
 public:
  struct Name {
    InodeId directory;
    std::string name;
    auto operator<=>(const Name&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  using End = kj::Function<kj::Promise<void>(InodeId directory, std::vector<std::string> names)>;
  // Expires the names. Once the promise resolves, the kernel asks for them again. It may hang.

  explicit KernelNames(Clock& clock) : clock_(clock), threads_(clock) {}
  ~KernelNames() noexcept(false) { gone_ = true; }
  KJ_DISALLOW_COPY(KernelNames);

  void endBy(End end) { end_ = kj::mv(end); }
  uint64_t give(const Name& name, InodeId ino, bool mayEnd, uint64_t rightEndsMs);
  // Returns for how many ms the kernel may use the reply that is about to be written, or 0 if it
  // must ask each time. The reply says that the name refers to `ino`, or is absent if `ino` is 0.
  // `mayEnd` says that the kernel knows the directory by a node id under which names can be
  // expired.
  void written(int32_t tid);
  // Records that the reply was written for this thread.
  // REQUIRES: nothing was dropped since give().
  void seeThreadsBy(LateThreads::Ran ran) { threads_.seeBy(kj::mv(ran)); }
  void moved(InodeId from, const Name& to, kj::Maybe<InodeId> ino);
  // Records a rename by this mount that is about to return. The new name keeps the timeout of the
  // old name. `ino` is the renamed inode; if it is null, the inode is unknown and no drop() will
  // announce a change.
  void drop(InodeId ino);
  // Call this when another mount changes the inode, or the names in it.
  void dropAll();
  void suspend();  // Calls dropAll(), and gives no timeouts for kPauseMs.
  kj::Promise<void> over() { return overUpTo(drops_); }
  // Resolves when the kernel must ask again for all names that were dropped before this call.

  static constexpr uint64_t kShortMs = 4;
  static constexpr uint64_t kOverMs = 25;
  // The usual time from a reply until its short timeout has ended.

  static constexpr uint64_t kLongMs = 500;
  static constexpr uint64_t kLateMs = 1'000;
  // The time within which a thread is assumed to take its reply. A later thread may use the name
  // after the right to the cache has ended.

  static constexpr uint64_t kTakenMs = 16;
  // The wait for a short timeout after a late thread is known to have run.

  static constexpr uint64_t kPauseMs = 2'000;
  // After a drop, the inode's names get no timeout for this long. The pause doubles each time that
  // the next drop follows soon.

  static constexpr uint64_t kPauseMsMax = 64'000;
  static constexpr uint64_t kOftenMs = 1'000;
  // If two drops within this time must wait out a short timeout, no name gets a timeout for
  // kPauseMs.

  static constexpr uint64_t kBlockedMs = 50;
  // An invalidation that takes longer counts as blocked.

  static constexpr uint64_t kOnlyShortMs = 30'000;
  // After a blocked invalidation, no name gets a long timeout for this long.

  static constexpr size_t kNamesMax = 40'000;
  // The limit on names with long timeouts. Each counts twice: for its directory and its inode.

 private:
  struct Given {
    uint64_t shortUntilMs = 0;  // When the short timeouts end. Their names are not remembered.
    uint64_t longUntilMs = 0;
    uint64_t pausesUntilMs = 0;
    uint64_t pauseMs = 0;  // The length of the last pause.
    // `names` were given long timeouts since `sinceMs`; `before` has earlier names that may still
    // be valid. Both hold the entries in this inode as well as the inode's own names.
    uint64_t sinceMs = 0;
    std::set<Name> names, before;
  };

  void keep(InodeId ino, const Name& name, uint64_t nowMs);
  void forget(Given& given);
  void begin(Given given, bool contended = false);
  // `contended` means that the cause is a change of one inode by another mount.

  Task<void> end(Given given, uint64_t number, bool contended);
  kj::Promise<void> endNow(const Given& given);
  kj::Promise<void> overUpTo(uint64_t number);

  Clock& clock_;
  kj::Maybe<End> end_;
  LateThreads threads_;
  std::unordered_map<uint64_t, Given> given_;  // By inode.
  size_t sweepAt_ = 1024;  // At this size of `given_`, expired entries are removed.
  size_t names_ = 0;       // The total number of names in `given_`.
  uint64_t lastWaitMs_ = 0;
  uint64_t pausesUntilMs_ = 0;  // Until then, no name gets a timeout.
  uint64_t onlyShortUntilMs_ = 0;
  std::set<uint64_t> ending_;  // The numbers of the drops in progress.
  uint64_t drops_ = 0;
  bool gone_ = false;
  Signal over_;
  BackgroundTasks tasks_{"the kernel's cached directory entries could not be invalidated"};
};

}  // namespace dfs
