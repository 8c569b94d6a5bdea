#pragma once
// What clients answer from memory (M): of each inode the sessions that were told of it and may say so again without asking. Before it
// changes they are told to forget it, and are waited for.
//
// Thread: the loop's. Owner: ClientCaches. Begins empty with each term: nothing changes before every client has attached again or can answer
// nothing from memory any more (S5), and who attaches has forgotten all.
// Invariants:
//   1. While a Change of an inode exists, no client may cache what it is told of that inode. A change of access times is the exception,
//      because they are announced afterwards (M11).
//   2. Who does not answer is waited for no longer than he may answer from memory: kMemoryMs after his last renewal.
//   3. A file that is watched through its directory gets records of its own when a Change of it begins, so before it can move (M8).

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
inline constexpr uint64_t kKernelMs =
    500;  // for which a mount lets its kernel go by names and attributes (V4, V5)

class Watches final {
 public:
  struct Drop {
    // Neither: of everything.
    std::vector<InodeId> inos = {};
    std::vector<Touched> entries = {};  // their directories stay watched

    bool isOfEverything() const { return inos.empty() && entries.empty(); }
  };
  using Dropped = std::vector<InodeId>;  // as in the answer
  using Send = kj::Function<kj::Promise<Dropped>(SessionId, uint64_t, const Drop&)>;
  // Callback.drop. Resolves when it is answered; its failure counts as silence.
  struct AccessTime {
    InodeId ino;
    Time atime, ctime;
  };
  using Announce =
      kj::Function<kj::Promise<void>(SessionId, uint64_t, const std::vector<AccessTime>&)>;
  // Callback.accessed, likewise.

  class Change {
   public:
    Change(Watches& watches, std::vector<Touched> what) : watches_(watches), what_(kj::mv(what)) {}
    ~Change() noexcept(false);
    KJ_DISALLOW_COPY(Change);
    kj::Promise<void> forgotten() { return kj::mv(forgotten_); }
    // Once: nobody answers from memory of it any more.
    bool waits() const { return waits_; }
    uint64_t count() const { return count_; }  // schema::Keep.count, for who changes it
    void accessesCommitted(const std::vector<AccessTime>& times) {
      watches_.announce(times, reader_);
    }
    void created(InodeId directory, InodeId file) { watches_.noteNew(directory, file); }
    // REQUIRES: it is a Change of that directory, and the file did not exist when it began.

   private:
    friend class Watches;
    Watches& watches_;
    const std::vector<Touched> what_;
    SessionId reader_;  // whose access times are all that changes; else 0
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
  // By a later attach of the same client.
  void attached(SessionId id, uint64_t remembers, size_t cachedMax = 0);
  // The parameters are those of NameServer.attach.
  void renewed(SessionId id);
  void ended(SessionId id, bool clean);  // clean: it answers nothing any more
  void died(SessionId id);
  // Its process: only its kernel may still answer something, for kKernelMs.
  void tick();
  // Forgets those that have ended and answer nothing any more.

  bool mayKeep(SessionId id, InodeId ino);
  // What it is being told of the inode. True: it is watched from now on.
  bool mayKeepFile(SessionId id, InodeId file, InodeId directory = {});
  // The same for a file with one name, whose directory may do. directory: if the caller knows it.
  void watchFilesOf(SessionId id, InodeId directory);  // before it is told of many
  void noteNew(InodeId directory, InodeId file);       // nobody can have been told of it
  bool watchedBy(SessionId id, InodeId ino);           // by a record of its own
  bool watchedByOther(SessionId id, InodeId ino);
  uint64_t count(SessionId id);
  uint64_t lastDrop(SessionId id);
  kj::Own<Change> begin(std::vector<Touched> what, SessionId by,
                        const std::vector<InodeId>& forgot = {});
  kj::Own<Change> beginAccesses(std::vector<Touched> what, SessionId by);
  uint64_t accessesApplied(SessionId by);
  // The count for its reply: what that session was told meanwhile has older times, and must not be cached after it.
  size_t size() const { return told_.size() + directories_.size(); }

 private:
  struct Watcher final : public kj::Refcounted {
    uint64_t remembers = 0;
    size_t limit =
        kWatchesMax;  // of inodes, and likewise of directories that stand for their files
    size_t unansweredTimes = 0;  // that were announced to it
    bool ended = false;
    bool full = false;  // being told to forget all
    uint64_t attaches = 0;
    uint64_t count = 0;     // changes that have concerned it, its own ones too
    uint64_t lastDrop = 0;  // the last of them that it had to be told of
    uint64_t untilMs = 0;   // it answers from memory no longer
    std::unordered_map<uint64_t, uint64_t>
        inodes;                             // with Watches::uses_ when it was last told of each
    std::unordered_set<uint64_t> evicting;  // of these; it is being told to forget them
    Signal attachedAgain;
  };

  Watcher* find(SessionId id);
  Watcher* findKeeper(SessionId id, InodeId ino);  // null: it may not keep that now
  void add(SessionId id, Watcher& watcher, InodeId ino);
  void addRecordsFor(InodeId file);  // invariant 3
  void dropEverything(SessionId id, Watcher& watcher);
  void announce(const std::vector<AccessTime>& times, SessionId by);
  Task<void> drop(SessionId id, Drop what);
  Task<void> evictOldest(SessionId id);
  void beginAnew(SessionId id, Watcher& watcher);
  void forgetAll(SessionId id, Watcher& watcher);
  void remove(SessionId id, uint64_t ino);  // from told_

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
