#pragma once
// Decides which metadata in a reply the client may cache, and sends the invalidations (M).
//
// Thread: the loop's. Owner: Sessions, for one term.

#include "nameserver/meta/queries.h"
#include "nameserver/session/base/session_table.h"
#include "nameserver/session/leases/lease_table.h"
#include "nameserver/session/leases/watches.h"

namespace dfs {

class ClientCaches final : private SessionObserver {
 public:
  ClientCaches(Env& env, Queries& queries, SessionTable& sessions, LeaseTable& leases);
  KJ_DISALLOW_COPY(ClientCaches);

  Watches& watches() { return watches_; }

  // These two register what they allow the client to cache, so that it is invalidated before it
  // changes.
  bool allowAttributes(SessionId id, const InodeAttr& attr, InodeId listedIn = {});
  void allowNames(SessionId id, InodeId directory, schema::Keep::Builder keep);
  // `directory` is 0 if the reply has no names. Also sets the count that every Keep needs.

  void widenRemoval(SessionId id, bool wantsLease, std::vector<Touched>& touched);
  // For a session that is removing a tree, adds to `touched` what the session will probably remove
  // next (D7).
  // REQUIRES: `touched` is the result of touchedBy() for an unlink.
  kj::Promise<void> prepareHandover();
  // Tells all clients that the leader is about to hand over (M7), and waits half a second at most.
  // The promise may outlive this object.

 private:
  void sessionEnded(SessionId id, bool clean) override { watches_.ended(id, clean); }
  kj::Promise<Watches::Dropped> invalidate(SessionId id, uint64_t count, const Watches::Drop& what);
  kj::Promise<void> announce(SessionId id, uint64_t count,
                             const std::vector<Watches::AccessTime>& times);

  Env& env_;
  Queries& queries_;
  SessionTable& sessions_;
  LeaseTable& leases_;
  Watches watches_;
};

}  // namespace dfs
