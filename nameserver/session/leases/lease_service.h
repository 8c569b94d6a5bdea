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
  // The session holds the lease, and may write from now on: by a grant, or since it has created or reclaimed the file.
  void noteGranted(InodeId ino, SessionId id);
  bool grantIsLogged(InodeId ino, SessionId id) const;  // its reply would wait for an entry (S9)
  void replying(CallOrigin caller, InodeId ino,
                uint64_t sequence);  // with that grant; 0: none (G5)
  void noteCreated(InodeId ino, SessionId id);
  LastUsers& writers() { return writers_; }
  std::optional<Confinement> confinementOf(SessionId id);  // none: unrestricted, or gone
  uint64_t recallsSent() const { return recallsSent_; }

  Errno release(CallOrigin caller, Rpc::ReleaseParams::Reader params,
                Rpc::ReleaseResults::Builder results);
  Errno releasing(CallOrigin caller, Rpc::ReleasingParams::Reader params,
                  Rpc::ReleasingResults::Builder results);

  bool reclaim(SessionId id, Rpc::Claim::Reader claim, std::optional<Confinement>& confinement);
  // False: the session does not hold that lease, and a recall tells it so.
  void finishReclaim(SessionId id, const std::set<InodeId>& reclaimed);
  // Releases its other leases. The files in which it has suspended writes stay reserved (G17).
  void noteAcquiring(InodeId ino, SessionId id) { unconfirmed_.erase({id, ino}); }
  // The call ends with a grant, with the end of the reservation, or with a new attach.

  Task<void> recall(InodeId ino);  // resolves once nobody has held it for a moment
  kj::Promise<void> recall(const std::vector<InodeId>& inos);
  void startRecall(InodeId ino) { tasks_.add(recall(ino)); }
  void askBack(
      InodeId ino);  // a recall that is given up, or not begun, before it would evict anybody
  kj::Promise<bool> holderAnswers(InodeId ino, SessionId asking);
  // Within two seconds; true if no other session holds it. Unlike a recall, this evicts nobody.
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
  const uint64_t sequenceBase_;  // above the grants of earlier terms, below those of this one
  LeaseTable table_;
  DataVersions versions_;
  DurableVersions durable_;
  LastUsers writers_;
  std::set<InodeId> askedBack_;
  std::map<std::pair<SessionId, InodeId>, uint64_t> unconfirmed_;
  // Reservations that a reconnect has left in doubt, with the time since when (bootMs). The release
  // that should have ended one may be lost, so it expires unless its session asks for the file.
  bool logsSuspensions_ = false;
  bool directoryMoved_ = false;
  uint64_t recallsSent_ = 0;
};

}  // namespace dfs
