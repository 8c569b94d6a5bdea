#pragma once
// For how long the kernel goes by a name without asking (V4): by what it stands for, or by there being none. Without a LOOKUP it also judges
// by the owner and the lists that it had: who may change the mode, or remove what is in a sticky directory.
//
// Where such a timeout can be ended (endBy) it is long, and the names are kept here until it is over. Elsewhere it is so short that another
// mount's change waits until it is over, and still spares most questions: a program names a file several times in a row, and its
// directories with each file. Where others change names a timeout only delays them, so there is none for a while; and where they change
// many that cannot be ended, none at all.
//
// Thread: the loop's. Owner: KernelCache.
// Invariants:
//   1. No timeout outlives the right to answer from memory (M2), nor over() after drop().
//   2. It counts from when a program's thread takes the answer, and the kernel rounds it up by up to two of its ticks. So over() waits for
//      threads that have had no processor since (LateThreads), and ends names only then.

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
  // From when it resolves the kernel asks for them. It may hang.

  explicit KernelNames(Clock& clock) : clock_(clock), threads_(clock) {}
  ~KernelNames() noexcept(false) { gone_ = true; }
  KJ_DISALLOW_COPY(KernelNames);

  void endBy(End end) { end_ = kj::mv(end); }
  uint64_t give(const Name& name, InodeId ino, bool mayEnd, uint64_t rightEndsMs);
  // How many ms the kernel may go by the answer that is about to be written: the name stands for that; ino 0: for nothing. 0: it has to
  // ask. mayEnd: it knows the directory by a number by which names can be ended.
  void written(int32_t tid);
  // That answer, to this thread. REQUIRES: nothing was dropped since give().
  void seeThreadsBy(LateThreads::Ran ran) { threads_.seeBy(kj::mv(ran)); }
  void moved(InodeId from, const Name& to, kj::Maybe<InodeId> ino);
  // By a call of this mount that is about to return: there it has the timeout of its old name. ino: what it stands for; null: not known,
  // and no drop() will tell of a change.
  void drop(InodeId ino);
  // Others change the names in it, or what it is itself.
  void dropAll();
  void suspend();  // dropAll(), and no timeouts for kPauseMs
  kj::Promise<void> over() { return overUpTo(drops_); }
  // The kernel asks for all that was dropped before this call.

  static constexpr uint64_t kShortMs = 4;
  static constexpr uint64_t kOverMs = 25;  // from an answer to the end of a short timeout, as a rule
  static constexpr uint64_t kLongMs = 500;
  static constexpr uint64_t kLateMs = 1'000;   // after which a thread has taken its answer: else it may go by it past the right
  static constexpr uint64_t kTakenMs = 16;     // from when a thread has surely run on
  static constexpr uint64_t kPauseMs = 2'000;  // after a drop; each time twice as long where the next one follows soon
  static constexpr uint64_t kPauseMsMax = 64'000;
  static constexpr uint64_t kOftenMs = 1'000;  // after the last drop that had to wait: then nothing gets a timeout for a while
  static constexpr uint64_t kBlockedMs = 50;   // after which an invalidation counts as blocked
  static constexpr uint64_t kOnlyShortMs = 30'000;  // then no name gets a long timeout
  static constexpr size_t kNamesMax = 40'000;  // that may have long ones; each counts for its directory and for what it stands for

 private:
  struct Given {
    uint64_t shortUntilMs = 0;  // of names that are not kept here
    uint64_t longUntilMs = 0;
    uint64_t pausesUntilMs = 0;
    uint64_t pauseMs = 0;  // the last one
    // Those given since then, and those given before it that may last: what lies in it, and by what names it is known itself.
    uint64_t sinceMs = 0;
    std::set<Name> names, before;
  };

  void keep(InodeId ino, const Name& name, uint64_t nowMs);
  void forget(Given& given);
  void begin(Given given, bool contended = false);  // contended: for a change of one inode
  Task<void> end(Given given, uint64_t number, bool contended);
  kj::Promise<void> endNow(const Given& given);
  kj::Promise<void> overUpTo(uint64_t number);

  Clock& clock_;
  kj::Maybe<End> end_;
  LateThreads threads_;
  std::unordered_map<uint64_t, Given> given_;  // by inode
  size_t sweepAt_ = 1024;                      // of given_: then what is over goes
  size_t names_ = 0;                           // in all of given_
  uint64_t lastWaitMs_ = 0;
  uint64_t pausesUntilMs_ = 0;  // for everything
  uint64_t onlyShortUntilMs_ = 0;
  std::set<uint64_t> ending_;   // drops, by number
  uint64_t drops_ = 0;
  bool gone_ = false;
  Signal over_;
  BackgroundTasks tasks_{"the kernel's cached directory entries could not be invalidated"};
};

}  // namespace dfs
