#pragma once
// The sessions of this mount's crashed processes. A new session takes over their locks and queued
// commands, and then ends them (U8).
//
// Thread: the loop's. Owner: Session.
// Invariant: while all of `holders_` are live, no other mount can have had these locks and leases.

#include "common/async/task.h"
#include "common/base/env.h"
#include "fuse-client/remote/session_listener.h"

#include <rpc-schema/mount_state.capnp.h>

namespace dfs {

class Predecessors {
 public:
  explicit Predecessors(Env& env) : env_(env) {}
  KJ_DISALLOW_COPY(Predecessors);

  bool any() const { return !unended_.empty(); }
  SessionId oldest() const { return SessionId(unended_.front()); }  // REQUIRES: any()

  bool awaitTakeover() const { return !holders_.empty(); }
  void addHolder(SessionId own);
  // The caller must save the result for crash recovery before it calls takeOver().
  Task<Errno> takeOver(schema::Session::Client own, SessionId id, SessionListener& listener);
  // After OK, the caller must send its claims. STALE means that it is too late for a takeover.
  // After any other error, retry.
  void takeoverDone() { holders_.clear(); }
  void takeoverFailed(SessionId own);  // Gives up the takeover, and the session `own` with it.
  Task<bool> endAll(schema::NameServer::Client server);  // Returns false if the caller must retry.

  void save(SessionId own, schema::ClientState::SessionState::Builder to) const;
  void restore(schema::ClientState::SessionState::Reader from);

 private:
  Env& env_;
  std::vector<uint64_t> unended_;  // Oldest first. Some of these sessions may never have begun.
  std::vector<uint64_t> holders_;  // One of these sessions holds the locks.
};

}  // namespace dfs
