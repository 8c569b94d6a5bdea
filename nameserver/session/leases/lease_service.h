#pragma once
// Connects the lease table to the clients: recalls, releases, reclaims, and the eviction of holders
// that block others (G, S2). LeaseGrants decides who gets a new lease.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises and `tasks`.
// Invariant: a lease passes on only when its holder has released it or is fenced (S1).

#include "nameserver/session/base/grace_period.h"
#include "nameserver/session/base/holders.h"
#include "nameserver/session/base/last_users.h"
#include "nameserver/session/leases/confinement.h"
#include "nameserver/session/leases/data_versions.h"
#include "nameserver/session/leases/durable_versions.h"

namespace dfs {

class LeaseService final : private RecallSender, private SessionObserver, private Holders::Source {
 public:
  using Rpc = schema::Session;

  LeaseService(Env& env, Queries& queries, SessionTable& sessions, GracePeriod& grace,
               Holders& holders, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(LeaseService);

  LeaseTable& table() { return table_; }
  DataVersions& versions() { return versions_; }
  void describeVersion(InodeId ino, schema::DataVersion::Builder to) { durable_.toWire(ino, to); }
  // Notes that the session holds the lease and may write from now on, because it was granted the
  // lease, or has created or reclaimed the file.
  void noteGranted(InodeId ino, SessionId id);
  bool grantIsLogged(InodeId ino, SessionId id) const;
  // Returns whether the reply to such a grant would wait for a log entry (S9).
  void replying(CallOrigin caller, InodeId ino, uint64_t sequence);
  // Notes that a reply with the grant `sequence` is being sent, so that a recall may follow it
  // (G5). Zero means that the reply has no grant.
  void noteCreated(InodeId ino, SessionId id);
  LastUsers& writers() { return writers_; }
  std::optional<Confinement> confinementOf(SessionId id);
  // Returns nothing if the session is unrestricted or does not exist.
  uint64_t recallsSent() const { return recallsSent_; }

  Errno release(CallOrigin caller, Rpc::ReleaseParams::Reader params,
                Rpc::ReleaseResults::Builder results);
  Errno releasing(CallOrigin caller, Rpc::ReleasingParams::Reader params,
                  Rpc::ReleasingResults::Builder results);

  bool reclaim(SessionId id, Rpc::Claim::Reader claim, std::optional<Confinement>& confinement);
  // Returns false if the session does not hold that lease. Unless the inode is new, a recall then
  // tells the client so.
  void finishReclaim(SessionId id, const std::set<InodeId>& reclaimed);
  // Releases the session's leases that are not in `reclaimed`. The files in which the session has
  // suspended writes stay reserved (G17).
  void noteAcquiring(InodeId ino, SessionId id) { unconfirmed_.erase({id, ino}); }
  // Keeps the session's reservation of the file from expiring. Its acquire call ends with a grant,
  // with the end of the reservation, or with a new attach.

  Task<void> recall(InodeId ino);  // Resolves once the lease has been free for a moment.
  kj::Promise<void> recall(const std::vector<InodeId>& inos);
  void startRecall(InodeId ino) { tasks_.add(recall(ino)); }
  void askBack(InodeId ino);
  // Starts a best-effort recall, which is skipped or abandoned before it would evict the holder.
  kj::Promise<bool> holderAnswers(InodeId ino, SessionId asking);
  // Returns whether the lease holder answers within two seconds, or true if no other session holds
  // the lease. Unlike a recall, this evicts nobody.
  void noteDirectoryMoved() { directoryMoved_ = true; }
  // The next tick recalls the leases that have left a restricted session's subtree (A14).
  void tick();

 private:
  Task<void> recallBriefly(InodeId ino);
  void sendRecall(SessionId session, InodeId ino, uint64_t sequence) override;
  void nowHolds(SessionId session, InodeId ino) override { holders_.note({ino, session}); }
  void leaseEnded(InodeId ino) override { durable_.leaseEnded(ino); }
  void suspensionChanged(InodeId ino, SessionId session, bool begins) override;
  void sessionDetached(SessionId id) override { table_.detached(id); }
  void sessionFenced(SessionId id, bool clean) override;
  bool holds(const Holder& holder) override;
  void listHolders(std::vector<Holder>& all) override;
  void inheritSuspensions();
  void logSuspensionsOnceSupported();
  void releasedLate(SessionId id, InodeId ino, bool isSuspended);
  void endUnconfirmedReservations();
  void evictBlockingHolders();
  void recallLeasesOutsideSubtrees();

  Clock& clock_;
  Queries& queries_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  Holders& holders_;
  kj::TaskSet& tasks_;
  const uint64_t sequenceBase_;
  // Above the grant numbers of earlier terms, and below those of this term.
  LeaseTable table_;
  DataVersions versions_;
  DurableVersions durable_;
  LastUsers writers_;
  std::set<InodeId> askedBack_;
  std::map<std::pair<SessionId, InodeId>, uint64_t> unconfirmed_;
  // Reservations that a reconnect has left in doubt, with the time at which the doubt began
  // (bootMs). The release that should have ended such a reservation may be lost, so the reservation
  // expires unless its session asks for the file.
  bool logsSuspensions_ = false;
  bool directoryMoved_ = false;
  uint64_t recallsSent_ = 0;
};

}  // namespace dfs
