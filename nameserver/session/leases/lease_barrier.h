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

  // A tree includes its top, which may also be a file. These two recall the leases that are held
  // now.
  kj::Promise<void> recallAll(InodeId top);
  kj::Promise<void> recallDirectories(InodeId top, SessionId except);
  // The holders of directory leases may have removals that they have not sent yet (D3).
  Task<void> recallEvenIfStuck(std::vector<InodeId> files);
  // Waits for writes that are being replayed (S8), but not for writes that are stuck on a chain
  // that is down (G17).

  class Closure {
    // While a Closure exists, blocks() returns true for every inode in its tree.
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
  // Closes the tree to grants, and recalls until no lease is held there. Returns false if that
  // takes longer than the timeout `patienceMs`.

  kj::Promise<Outcome<uint64_t>> proposeDrained(InodeId top, CommandMessage command);
  // Applies the command while nobody holds a lease in the tree, and returns its outcome's count.
  // Fails with BUSY if the tree did not drain. The work continues even if the promise is dropped.

  std::set<SessionId> holdersIn(InodeId top);
  std::vector<InodeId> suspendedIn(InodeId top);
  // Returns the files with suspended writes, which a drain could not get committed (G17).

  // --- for callers that grant leases
  bool blocks(InodeId ino);
  kj::Promise<void> changed() { return changed_.next(); }

  // --- for callers that propose a link or a rename, which may bring a leased inode into a tree
  bool pausesMoves() const { return pausing_ > 0; }
  kj::Promise<OutcomeMessage> trackMove(kj::Promise<OutcomeMessage> proposed);
  // REQUIRES: !pausesMoves().

 private:
  std::vector<InodeId> heldIn(InodeId top);
  Task<void> recall(std::vector<InodeId> inos, bool evenIfStuck);
  kj::Promise<bool> awaitReplays(std::vector<InodeId> files);
  // Waits until the replays of these files have begun. Returns false on a timeout.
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
