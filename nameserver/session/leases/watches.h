#pragma once
// The cache registrations (rules M). For each inode, records the sessions that may serve it from
// their metadata cache without asking. Before the inode changes, these sessions are sent an
// invalidation, and the change waits for them.
//
// Thread: the loop's. Owner: ClientCaches. It begins empty with each term. That is safe because
// nothing changes until every client has attached again or has lost the right to use its cache
// (S5), and a client empties its cache before it attaches.
// Invariants:
//   1. While a Change of an inode exists, no client may cache what it is told of that inode. A
//      change of access times is the exception, because they are announced afterwards (M11).
//   2. A change waits for a client that does not answer only as long as the client may use its
//      cache: until kMemoryMs after its last renewal.
//   3. A file that is watched through its directory gets registrations of its own when a Change of
//      the file begins, and so before it can move (M8).

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/posix/touched.h"
#include "nameserver/session/leases/directory_watches.h"

#include <kj/function.h>
#include <kj/refcount.h>

#include <map>
#include <set>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace dfs {

inline constexpr uint64_t kMemoryPeriodMs =
    kMemoryMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs;
inline constexpr uint64_t kKernelMs = 500;
// How long a mount lets its kernel use cached names and attributes without asking (V4, V5).

class Watches final {
 public:
  struct Drop {
    // An invalidation. If both lists are empty, it covers everything.
    std::vector<InodeId> inos = {};
    std::vector<Touched> entries = {};  // The directories of these entries stay watched.

    bool isOfEverything() const { return inos.empty() && entries.empty(); }
  };
  using Dropped = std::vector<InodeId>;  // The inodes that the client's reply reports as dropped.
  using Send = kj::Function<kj::Promise<Dropped>(SessionId, uint64_t, const Drop&)>;
  // Sends Callback.drop, and resolves when the client answers. A failure counts as no answer.
  struct AccessTime {
    InodeId ino;
    Time atime, ctime;
  };
  using Announce =
      kj::Function<kj::Promise<void>(SessionId, uint64_t, const std::vector<AccessTime>&)>;
  // Sends Callback.accessed, and resolves when the client answers.

  class Change {
   public:
    Change(Watches& watches, std::vector<Touched> what) : watches_(watches), what_(kj::mv(what)) {}
    ~Change() noexcept(false);
    KJ_DISALLOW_COPY(Change);
    kj::Promise<void> forgotten() { return kj::mv(forgotten_); }
    // Resolves when no client serves the affected state from its cache any more. Call this only
    // once.
    bool waits() const { return waits_; }
    uint64_t count() const { return count_; }
    // Returns schema::Keep.count for the session that makes the change.
    void accessesCommitted(const std::vector<AccessTime>& times) {
      watches_.announce(times, reader_);
    }
    void created(InodeId directory, InodeId file) { watches_.noteNew(directory, file); }
    // REQUIRES: this is a Change of that directory, and the file did not exist when the Change
    // began.

   private:
    friend class Watches;
    Watches& watches_;
    const std::vector<Touched> what_;
    SessionId reader_;  // The reading session, if only access times change. Otherwise 0.
    uint64_t count_ = 0;
    bool waits_ = false;
    kj::Promise<void> forgotten_ = kj::READY_NOW;
  };

  Watches(Env& env, Send send, Announce announce, DirectoryWatches::DirectoryOf directoryOf)
      : env_(env),
        send_(kj::mv(send)),
        announce_(kj::mv(announce)),
        directories_(kj::mv(directoryOf)) {}
  KJ_DISALLOW_COPY(Watches);

  bool overtaken(SessionId id, uint64_t remembers);
  // Returns whether a later attach of the same client has overtaken the attach that carries
  // `remembers`.
  void attached(SessionId id, uint64_t remembers, size_t cachedMax = 0);
  // The parameters are those of NameServer.attach.
  void renewed(SessionId id);
  void ended(SessionId id, bool clean);
  // `clean` means that the client serves nothing from its cache any more.
  void died(SessionId id);
  // Notes that the client's process has died. Only its kernel may still use cached state, for
  // kKernelMs.
  void tick();
  // Forgets the sessions that have ended and may not use their caches any more.

  bool mayKeep(SessionId id, InodeId ino);
  // Returns whether the session may cache what it is being told of the inode. If so, the inode is
  // watched from now on.
  bool mayKeepFile(SessionId id, InodeId file, InodeId directory = {});
  // The same for a file with one name, for which the registration of its directory may suffice.
  // Pass `directory` if it is known.
  void watchFilesOf(SessionId id, InodeId directory);
  // Call this before the session is told of many files in the directory.
  void noteNew(InodeId directory, InodeId file);
  // Notes a new file, which no session can have cached yet.
  bool watchedBy(SessionId id, InodeId ino);  // Counts only a registration of the inode itself.
  bool watchedByOther(SessionId id, InodeId ino);
  uint64_t count(SessionId id);
  uint64_t lastDrop(SessionId id);
  kj::Own<Change> begin(std::vector<Touched> what, SessionId by,
                        const std::vector<InodeId>& forgot = {});
  kj::Own<Change> beginAccesses(std::vector<Touched> what, SessionId by);
  uint64_t accessesApplied(SessionId by);
  // Returns the count for the reply to a commit of access times. What the session was told
  // meanwhile has older times, and must not be cached after that reply.
  size_t size() const { return told_.size() + directories_.size(); }

 private:
  struct Watcher final : public kj::Refcounted {
    uint64_t remembers = 0;
    size_t limit = kWatchesMax;
    // The most inodes that may be watched, and likewise the most directories whose files may be.
    size_t unansweredTimes = 0;  // Access times that were announced and not acknowledged yet.
    bool ended = false;
    bool full = false;  // The session is being told to drop its whole cache.
    uint64_t attaches = 0;
    uint64_t count = 0;  // Counts the changes that have concerned the session, including its own.
    uint64_t lastDrop = 0;  // The last of these changes that needed an invalidation.
    uint64_t untilMs = 0;   // From this time on, the session may not use its cache.
    std::unordered_map<uint64_t, uint64_t> inodes;
    // Maps each watched inode to the value of Watches::uses_ when the session was last told of it.
    std::unordered_set<uint64_t> evicting;
    // Those of `inodes` that the session is being told to drop.
    Signal attachedAgain;
  };

  Watcher* find(SessionId id);
  Watcher* findKeeper(SessionId id, InodeId ino);
  // Returns null if the session may not cache that inode now.
  void add(SessionId id, Watcher& watcher, InodeId ino);
  void addRecordsFor(InodeId file);  // Keeps invariant 3.
  void dropEverything(SessionId id, Watcher& watcher);
  void announce(const std::vector<AccessTime>& times, SessionId by);
  Task<void> drop(SessionId id, Drop what);
  Task<void> evictOldest(SessionId id);
  void beginAnew(SessionId id, Watcher& watcher);
  void forgetAll(SessionId id, Watcher& watcher);
  void remove(SessionId id, uint64_t ino);  // Removes the registration from told_.

  Env& env_;
  Send send_;
  Announce announce_;
  DirectoryWatches directories_;
  uint64_t uses_ = 0;
  std::map<SessionId, kj::Own<Watcher>> watchers_;
  std::unordered_map<uint64_t, std::vector<SessionId>> told_;  // by inode
  // This counts the Changes of each inode, except those of access times.
  std::unordered_map<uint64_t, uint32_t> changing_;
  BackgroundTasks tasks_{"invalidating a client's cache failed"};
};

}  // namespace dfs
