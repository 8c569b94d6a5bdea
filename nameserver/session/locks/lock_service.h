#pragma once
// The RPCs for flock and fcntl locks: blocked requests, delegations (G13), fairness to pollers
// (G14), reclaims, breaking (G16), and the eviction of holders that block others (S2).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.
// Invariant: the table grants a lock at once, but the client is told only after a confirmation of
// leadership (S4). If the caller has gone by then, the lock stays until a reclaim omits it.

#include "nameserver/session/base/grace_period.h"
#include "nameserver/session/base/holders.h"
#include "nameserver/session/base/last_users.h"
#include "nameserver/session/base/orphan_pins.h"
#include "nameserver/session/locks/lock_delegates.h"
#include "nameserver/session/locks/lock_pollers.h"
#include "nameserver/session/locks/lock_table.h"

namespace dfs {

class LockService final : private SessionObserver, private Holders::Source {
 public:
  using Rpc = schema::Session;

  LockService(Clock& clock, Queries& queries, Replicator& replicator, SessionTable& sessions,
              GracePeriod& grace, Holders& holders, OrphanPins& pins);
  KJ_DISALLOW_COPY(LockService);

  Task<Errno> lock(CallOrigin caller, Rpc::LockParams::Reader params,
                   Rpc::LockResults::Builder results);
  Task<Errno> testLock(CallOrigin caller, Rpc::TestLockParams::Reader params,
                       Rpc::TestLockResults::Builder results);
  Errno cancelLock(CallOrigin caller, Rpc::CancelLockParams::Reader params,
                   Rpc::CancelLockResults::Builder results);
  Task<Errno> delegateLocks(CallOrigin caller, Rpc::DelegateLocksParams::Reader params,
                            Rpc::DelegateLocksResults::Builder results);
  Errno returnLocks(CallOrigin caller, Rpc::ReturnLocksParams::Reader params,
                    Rpc::ReturnLocksResults::Builder results);

  bool reclaim(SessionId id, const std::vector<FileLock>& locks,
               const std::vector<SessionId>& predecessors);
  // Afterwards the session holds exactly these locks and no delegation, and its predecessors hold
  // nothing. Returns false if one of the locks belongs to another session.
  // REQUIRES: the predecessors are live and disconnected.
  Task<void> recallDelegations();  // waits a second at most
  enum class Broken { BY_CLIENT, WITH_SESSION };
  Task<Outcome<Broken>> breakLocks(SessionId id, FileLock holder, bool force);
  // Implements Admin.breakLocks. REQUIRES: the grace period is over.
  void tick();

  const LockTable& table() const { return table_; }
  const LastUsers& lockers() const { return lockers_; }

 private:
  class Waiter;
  struct Break {
    SessionId session;
    FileLock holder;
    std::optional<Broken> result = {};
    // Set as soon as the owner holds no lock on the file, because it may lock again at once.
    bool isAsking = false;
    Signal changed = {};
    kj::Promise<void> asked = nullptr;
  };

  void sessionFenced(SessionId id, bool) override;
  bool holds(const Holder& holder) override;
  void listHolders(std::vector<Holder>& all) override;
  uint64_t yieldMs(SessionId id, const FileLock& lock);
  bool exists(CallOrigin caller, InodeId ino);
  void noteGranted(SessionId id, const FileLock& lock);
  void wakeWaiters();
  Task<void> awaitReclaims(InodeId ino);
  // Waits for the reclaims of the sessions that may have locked the file.
  bool isDelegatedToOther(SessionId id, const FileLock& lock);
  void sendRecall(InodeId ino);
  Task<void> recallDelegation(InodeId ino);
  void sendBreak(Break& pending);
  void finishBreaks();
  void evictUnresponsive(const std::vector<SessionId>& blockers);
  kj::Promise<void> atMost(uint64_t ms, kj::Promise<void> wait);
  uint64_t now() { return clock_.bootMs(); }

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  Holders& holders_;
  OrphanPins& pins_;
  LockTable table_;
  LockDelegates delegates_;
  LockPollers pollers_;
  std::list<Break> breaks_;
  LastUsers lockers_;
  std::map<SessionId, std::set<InodeId>> presumed_;
  // The files that each session may have locked under an earlier leader (S9).
  std::map<uint64_t, Waiter*> waitersByNumber_;  // Keyed by the number that the table gave them.
  std::map<std::pair<SessionId, uint64_t>, Waiter*> waitersByTicket_;
  // Keyed by the ticket that their client chose.
};

}  // namespace dfs
