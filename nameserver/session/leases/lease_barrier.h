#pragma once
// Recalls the leases in a directory tree, and keeps new ones from being granted there (F3).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives every Closure and promise.
// Invariant: only grants wait for a Closure, never what is needed to answer a recall (G9).

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"
#include "nameserver/session/base/stamper.h"
#include "nameserver/session/leases/lease_table.h"

namespace dfs {

class LeaseBarrier {
 public:
  LeaseBarrier(Env& env, Queries& queries, Replicator& replicator, Stamper& stamper,
               LeaseTable& leases, kj::TaskSet& tasks)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        stamper_(stamper),
        leases_(leases),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(LeaseBarrier);

  // A tree includes its top, which may also be a file. These two recall what is held now.
  kj::Promise<void> recallAll(InodeId top);
  kj::Promise<void> recallDirectories(InodeId top, SessionId except);
  // Their holders may have removals that they have not sent yet (D3).
  Task<void> recallEvenIfStuck(std::vector<InodeId> files);
  // It waits for writes that are replayed (S8), but not for those that are stuck (G17).

  class Closure {
    // While it lives, blocks() is true in its tree.
   public:
    Closure(LeaseBarrier& barrier, InodeId top)
        : barrier_(barrier), place_(barrier.closed_.insert(top)) {}
    ~Closure() noexcept(false);
    KJ_DISALLOW_COPY(Closure);

   private:
    LeaseBarrier& barrier_;
    std::multiset<InodeId>::iterator place_;
  };
  using Closures = std::map<InodeId, kj::Own<Closure>>;
  kj::Promise<bool> drain(InodeId top, Closures& closures, uint64_t patienceMs);
  // Closes the tree, and recalls until nothing is held there. False: that took too long.

  kj::Promise<Outcome<uint64_t>> proposeDrained(InodeId top, CommandMessage command);
  // The command is applied while nobody holds a lease in the tree; returns its outcome's count.
  // BUSY: the tree did not drain. It goes on if the promise is dropped.

  std::set<SessionId> holdersIn(InodeId top);
  std::vector<InodeId> suspendedIn(
      InodeId top);  // files with writes that a drain did not get (G17)

  // --- for those who grant leases
  bool blocks(InodeId ino);
  kj::Promise<void> changed() { return changed_.next(); }

  // --- for those who propose a link or a rename, which may bring a leased inode into a tree
  bool pausesMoves() const { return pausing_ > 0; }
  kj::Promise<OutcomeMessage> trackMove(kj::Promise<OutcomeMessage> proposed);
  // REQUIRES: !pausesMoves().

 private:
  std::vector<InodeId> heldIn(InodeId top);
  Task<void> recall(std::vector<InodeId> inos, bool evenIfStuck);
  kj::Promise<bool> awaitReplays(std::vector<InodeId> files);  // until they have begun
  Task<void> recallUntilFree(InodeId top, Closures& closures);
  Task<bool> drainWithBreaks(InodeId top, Closures& closures, uint64_t untilMs);
  kj::Promise<bool> endsWithin(uint64_t patienceMs, kj::Promise<void> work);
  Task<Outcome<uint64_t>> drainAndPropose(InodeId top, CommandMessage command);

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Stamper& stamper_;
  LeaseTable& leases_;
  kj::TaskSet& tasks_;
  std::multiset<InodeId> closed_;
  uint32_t moving_ = 0, pausing_ = 0;
  Signal changed_;
};

}  // namespace dfs
