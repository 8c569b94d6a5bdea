#pragma once
// The live sessions: their identity, connection, timeout, eviction and fencing (S1, S2).
//
// Thread: the loop's. Owner: Sessions, for one term. Times are bootMs.
// Invariants:
//   1. A session leaves the table only after its end is committed and every store has fenced it
//      (C3).
//   2. Calls of an older attach, or of a session that is ending, fail with DISCONNECTED (G1, S1).
//   3. An eviction is not logged while the client may still answer from its cache, whichever leader
//      allowed that (S1).

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "common/net/access.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/session/base/client_load.h"
#include "nameserver/session/base/gate.h"
#include "nameserver/session/base/stamper.h"

#include <rpc-schema/namespace.capnp.h>

#include <map>
#include <set>

namespace dfs {

inline constexpr uint64_t kSessionPeriodMs =
    kSessionLeaseMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs;
// A client that has not been heard from for longer than this has stopped using its leases.

struct CallOrigin {
  SessionId session;
  uint64_t attach = 0;
};

struct LiveSession {
  SessionId id;
  std::string host, what;
  MachineId machine;                         // Zero if the client has not attached with a key (A9).
  std::optional<Restrictions> restrictions;  // The restrictions of that machine.

  // As agreed in NameServer.attach.
  bool isCommand = false;
  std::string programVersion;
  uint32_t recoveries = 0;
  bool delaysNames = false;
  bool takesOrdered = false;
  bool ownsDirectories = false;

  // These fields describe the latest attach.
  uint64_t attach = 0;  // Zero if the session has not attached in this term.
  uint64_t connection = 0;
  std::string address;
  std::string machineName;
  // The name that belongs to the client's key, which the client cannot choose. Without a key, this
  // is `host`.

  std::string auditName;                         // The caller as RpcCaller::text() describes it.
  kj::Maybe<schema::Callback::Client> callback;  // Null while the client is disconnected.
  kj::Own<Gate> reclaimed = kj::heap<Gate>();
  std::vector<SessionId> predecessors;
  // The earlier sessions whose locks this session may claim after a crash of its mount (U8).

  kj::Canceler canceler;  // Cancels the session's calls.
  uint32_t calls = 0, lockCalls = 0;
  // The calls in flight. lock() has its own limit, because it may block.

  SessionLoad load;
  uint64_t heardMs = 0;
  uint64_t cacheRightEndsMs = 0;  // Until then, the client may answer from its cache (M2).
  Signal cacheRightGivenUp;
  ChainId stalledChain;  // As the client reported it in Session.renew.

  bool ending = false;
  Gate ended;  // Opens when the session's end is committed.
  uint64_t endedVersion = 0;
  // The version of the first view without this session, and 0 until then.
};

class SessionObserver {
  // An interface for objects that keep state by session. The session is still in the table during
  // each event.
 public:
  virtual void sessionDetached(SessionId id) {}
  virtual void sessionEnded(SessionId id, bool clean) {}
  // The end is in the log, but the client may still be writing.

  virtual void sessionFenced(SessionId id, bool clean) {}
  // What the session held may pass to others.
};

class SessionTable {
 public:
  SessionTable(Env& env, Queries& queries, Replicator& replicator, Fences& cluster,
               Stamper& stamper, kj::TaskSet& tasks);
  // Starts with the sessions of the replicated state, all disconnected.
  KJ_DISALLOW_COPY(SessionTable);

  void observe(SessionObserver& observer) { observers_.insert(observers_.begin(), &observer); }
  // The newest observer is notified first, so the objects that it is built on are still unchanged.
  // REQUIRES: the observer outlives `tasks`.

  uint64_t term() const { return term_; }  // Never repeats, even after a restore (N6).
  std::map<SessionId, LiveSession>& all() { return sessions_; }
  LiveSession* find(SessionId id);
  LiveSession& current(CallOrigin caller);         // Throws DISCONNECTED as in invariant 2.
  size_t countOf(const MachineId& machine) const;  // Includes sessions that are starting.
  uint64_t endedCount() const { return endedCount_; }

  // --- connections
  Task<Errno> start(SessionId id, std::string host, std::string what, MachineId machine);
  // Logs a new session, or binds an existing one to its machine.
  CallOrigin attach(LiveSession& session, uint64_t connection, schema::Callback::Client callback);
  CallOrigin seize(LiveSession& session);
  // Takes over the session of a process that has died. That process's calls fail from here on, and
  // the returned origin acts in the session's name.

  void connectionGone(uint64_t connection);
  void disconnectAll();  // Cancels every call. No callback is sent afterwards.
  schema::Callback::Client* callbackOf(SessionId id);
  // Returns null if the session is disconnected or gone.

  void sendHint(kj::Promise<void> callback);  // Keeps the call running, and ignores its failure.

  // --- timeouts
  Task<void> nextTick();
  // Pauses for a fixed time. A late wake-up shows that this process was stalled.

  bool timedOut(uint64_t sinceMs) const;
  // Returns whether kSessionPeriodMs has passed since then. It is always false just after a stall.

  bool isUnresponsive(const LiveSession& session) const;

  // --- a client's right to its cache (M2)
  void inheritRights(uint64_t untilMs);
  // Sets the end of every session's right. Call this before the first attach.

  void extendCacheRight(SessionId id, uint64_t forMs);
  // Call this before sending the reply that extends the right.

  void endCacheRight(LiveSession& session);
  // Call this when the client is known not to use its cache.

  // --- ends; these return at once, and ignore a session that is ending or gone
  void end(SessionId id) { beginEnd(id, true); }
  void evict(SessionId id, kj::StringPtr why);
  void evictIfUnresponsive(SessionId id, kj::StringPtr why);
  void evictAbandoned();
  // Evicts long-silent sessions and disconnected commands, even if nobody needs what they hold
  // (S2).

  void evictRevoked();  // Evicts the sessions of revoked machines (A11).
  kj::Promise<void> revokedEnded();
  // Resolves when the ends that evictRevoked() has begun are committed.

 private:
  LiveSession& add(SessionId id, std::string host, std::string what);
  void bind(LiveSession& session, MachineId machine);
  bool isRevoked(const LiveSession& session);
  void detach(LiveSession& session, kj::StringPtr why);
  bool beginEnd(SessionId id, bool clean);
  Task<void> finishEnd(LiveSession& session, bool clean);
  Task<void> commitEnd(SessionId id, bool clean);
  uint64_t now() const { return env_.clock.bootMs(); }

  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  Fences& cluster_;
  Stamper& stamper_;
  kj::TaskSet& tasks_;
  const uint64_t term_;
  uint64_t lastAttach_;
  uint64_t endedCount_ = 0;
  uint64_t noTimeoutsUntilMs_ = 0;
  std::map<SessionId, LiveSession> sessions_;
  std::multiset<MachineId> starting_;
  std::vector<SessionObserver*> observers_;
};

}  // namespace dfs
