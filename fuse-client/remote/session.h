#pragma once
// The client's session at the name server. It attaches, renews the lease, reclaims leases and locks
// after a reconnect, follows the cluster view, and starts another session when this one has ended.
//
// Thread: the loop's. Owner: Client. Destroying it drops the connection without ending the session.
// Invariants:
//   1. The lease counts from when the renewal was sent, less drift and margin (T1 to T4).
//   2. The session generation, era(), changes exactly when a session ends. Leases, writes and
//      mutations of an older generation are void (S3).
//   3. Request numbers in flight stay within kAnswerWindow (X1).
//   4. ask() returns a reply for which the leader did not confirm its leadership only if no other
//      leader can have served by then (S11).

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/moment.h"
#include "common/cluster/view.h"
#include "fuse-client/remote/chain_waits.h"
#include "fuse-client/remote/cluster_clock.h"
#include "fuse-client/remote/load_meter.h"
#include "fuse-client/remote/predecessors.h"
#include "fuse-client/remote/request_window.h"
#include "fuse-client/remote/session_listener.h"
#include "fuse-client/remote/view_pools.h"
#include "fuse-client/vfs/load_throttle.h"
#include "fuse-client/vfs/lockout.h"
#include "fuse-client/vfs/state_transfer.h"

#include <rpc-schema/cluster.capnp.h>

#include <atomic>
#include <string>
#include <type_traits>
#include <vector>

namespace dfs {

struct SessionOptions {
  std::vector<std::string> nameservers;
  std::string host;
  std::string what;
  schema::Names names = schema::Names::AS_THE_CLUSTER;
  std::atomic<uint64_t>* sessionAt = nullptr;
  // If not null, the session's id is stored here for a process that outlives this one. Zero is
  // stored when the session has ended.
  GroupMemory groupMemory = {};
  bool isCommand = false;  // As in NameServer.attach.
  std::string zone = {};
  std::string programVersion = {};
  bool isSingle = false;   // When the session ends, a lockout follows instead of another session.
  uint64_t cachedMax = 0;  // As in NameServer.attach.
};

struct LeaderFeatures {
  // These come from NameServer.attach and Session.renew. A restricted client lacks the first two.
  bool ordersLinks = false;
  bool publishesMany = false;
  bool syncsEverything = false;
};

class Session {
 public:
  Session(Env& env, SessionOptions options, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Session);

  void start(SessionListener& listener);  // The listener must outlive the tasks.
  kj::Promise<void> ready();
  // Resolves once the first session exists. Throws a message for the user if the cluster refuses
  // it.
  Task<void> end();
  // Ends the session for a clean unmount. No call may follow.
  void save(schema::ClientState::SessionState::Builder to);  // REQUIRES: the session is attached.
  void restore(schema::ClientState::SessionState::Reader from);  // Call it before start().
  void recordIn(Recorder recorder) { recorder_ = recorder; }
  uint32_t recoveries() const { return recoveries_; }

  SessionId id() const { return id_; }
  uint64_t era() const { return era_; }
  Uuid cluster() const { return cluster_; }
  Env& env() { return env_; }
  ClusterClock& clock() { return clock_; }
  bool leaseValid();
  kj::Promise<void> whenValid();
  // Resolves at a moment when the lease is valid.
  kj::Promise<void> renewal();
  // Resolves after a renewal that was sent after this call, or after the session's end. Check era()
  // to tell which.

  // --- the connection
  bool attached() const { return capability_ != nullptr; }
  kj::Maybe<schema::Session::Client&> server() { return capability_; }
  kj::Promise<schema::Session::Client> whenAttached();
  uint64_t connection() const { return attachCount_; }  // Counts successful attaches.
  uint64_t attachNumber() const { return attachNumber_; }
  // The name server's number for the last attach.
  void disconnect(uint64_t connection);
  // Does nothing unless that connection is still the current one.
  kj::Promise<void> whenDisconnected(uint64_t connection);
  bool hasCacheRightFrom(uint64_t connection);
  // Returns true if that connection is the current one, and the client may answer from its metadata
  // cache (M2).

  // --- what the name server said at the last attach
  Moment term() const { return term_; }
  bool delays() const { return delaysNames_; }
  // Returns true if metadata reaches the name server's disk only after the reply (Y9).
  const LeaderFeatures& leader() const { return leaderFeatures_; }
  const SessionOptions& options() const { return options_; }
  uint64_t watchedVersion() const { return hasWatchers_ ? watchedVersion_ : 0; }
  // Changes whenever Session.watched may answer differently (I5). Zero means that nothing is
  // watched.
  ChainWaits& chainWaits() { return chainWaits_; }
  const Restrictions& restrictions() const { return restrictions_; }  // Those of this machine.
  InodeId top() const { return restrictions_.subtree ? restrictions_.subtree : kRootInode; }
  Lockout& lockout() { return lockout_; }

  // --- the view
  const View& view() const { return view_; }
  ViewPools& pools() { return pools_; }
  uint64_t sessionView() const { return sessionView_; }
  // The first view version that lists this session.
  kj::Promise<void> viewAtLeast(uint64_t version);
  kj::Promise<void> viewAfter(uint64_t version) { return viewAtLeast(version + 1); }
  kj::Promise<void> epochAfter(ChainId chain, uint64_t epoch, uint64_t era);
  // Resolves when the chain has another epoch, or the session generation differs from `era`.

  // --- calls
  template <typename Results, typename Make>
  Task<capnp::Response<Results>> ask(Make make, kj::Maybe<kj::Promise<void>> after = nullptr);
  // Makes an idempotent call, and retries it until it is answered. `make` builds the request for
  // each attempt. The call may overtake queued mutations, so most callers want MetadataClient::ask.
  // If the request has the field `unconfirmed`, ask() sets and checks it, and `make` must leave it
  // alone.
  Backoff backoff() { return {env_, kFirstBackoffMs, kLastBackoffMs}; }

  class Request {
    // The id by which the name server recognizes the retries of a mutation. It holds a place in the
    // request window.
   public:
    explicit Request(Session& session);  // REQUIRES: mayRequest()
    ~Request() noexcept(false);
    KJ_DISALLOW_COPY(Request);
    RequestId id() const { return id_; }

   private:
    Session& session_;
    const uint64_t era_;
    const RequestId id_;
  };
  bool mayRequest() const { return window_.isOpen(); }
  kj::Promise<void> windowOpens() { return window_.opens(); }
  // Check mayRequest() again afterwards.
  uint64_t answeredUpTo() const { return window_.oldest() - 1; }  // REQUIRES: a Request exists

  // --- events that may have changed the used space (M12). ask() notes every reply except those to
  // queries.
  void noteChange();
  uint64_t changes() const { return changes_; }
  uint64_t lastChangeMs() const { return lastChangeMs_; }  // A bootMs, or 0 if there was no change.

  // --- statistics
  LoadMeter& load() { return load_; }  // Each renewal reports the load.
  LoadThrottle& throttle() { return throttle_; }
  void countCall() { ++calls_; }
  uint64_t calls() const { return calls_; }  // Excludes renewals and requests for the view.
  size_t requestsInFlight() const { return window_.underWay(); }
  std::string trouble() const { return trouble_.empty() ? leader_.lastError() : trouble_; }

 private:
  class CallbackServer;
  static constexpr uint64_t kFirstBackoffMs = 20;
  static constexpr uint64_t kLastBackoffMs = 1000;
  static constexpr uint64_t kSilenceMs = 5'000;

  template <typename Query> bool markUnconfirmed(Query& request);
  // Returns false if the request must be confirmed.

  Task<void> live();
  Task<void> watchRefusals();
  Task<bool> attachOnce();
  // Returns false if the caller should try again after a pause.
  Task<bool> reclaim(schema::NameServer::Client server, schema::Session::Client client,
                     bool claimsWanted);
  Task<bool> claimAll(schema::Session::Client client);
  Task<void> renewFor(uint64_t number, schema::Session::Client client);
  Task<void> followView(uint64_t number, schema::Session::Client client);
  void setSession(uint64_t id);
  void record();  // Saves the session's state for a process that outlives this one.
  void sessionHasEnded(kj::StringPtr how);
  void extendLease(uint64_t sentMs, uint32_t leaseMs);
  void takeView(schema::View::Reader view);

  Env& env_;
  const SessionOptions options_;
  ChainWaits chainWaits_;
  kj::TaskSet& tasks_;
  SessionListener* listener_ = nullptr;
  LeaderLink leader_;
  ClusterClock clock_;

  SessionId id_;
  bool fresh_ = true;  // No attach with this session's id has been answered yet.
  Predecessors predecessors_{env_};
  uint32_t recoveries_ = 0;
  Recorder recorder_;
  uint64_t era_ = 1;
  uint64_t attachTries_ = 0;
  uint64_t attachCount_ = 0;
  uint64_t attachNumber_ = 0;
  Uuid cluster_;

  Moment heard_;
  // The latest log position that a name server has reported (N6). It is kept when sessions end.

  Moment term_;
  bool delaysNames_ = false;
  LeaderFeatures leaderFeatures_;
  bool hasWatchers_ = false;
  uint64_t watchedVersion_ = 0;
  Restrictions restrictions_;
  Lockout lockout_;
  kj::Maybe<schema::Session::Client> capability_;
  uint64_t validUntilMs_ = 0;
  bool isAttaching_ = false;  // The attach request has been sent.
  bool ending_ = false;
  std::string trouble_;  // Why there is no session at the moment.
  kj::Maybe<kj::Exception> refused_;

  uint64_t renewalWanted_ = 0;
  uint64_t renewalsSent_ = 0;
  uint64_t renewalsAnswered_ = 0;

  View view_;
  ViewPools pools_{view_};
  uint64_t sessionView_ = 0;
  LoadMeter load_{env_.clock.bootMs()};
  LoadThrottle throttle_{env_.clock.timer()};
  uint64_t calls_ = 0;
  uint64_t changes_ = 0;
  uint64_t lastChangeMs_ = 0;
  RequestWindow window_{kAnswerWindow};

  Signal changed_;      // Woken by an attach, a disconnect, a renewal and the session's end.
  Signal renewWanted_;  // Woken when a caller needs a renewal at once.
  Signal viewChanged_;
  Signal attachEnded_;
  Signal broken_;
};

template <typename Query> bool Session::markUnconfirmed(Query& request) {
  if constexpr (requires { request.getOwn(); }) {
    if (request.getOwn()) return false;  // the reply may carry leases
  }
  if constexpr (requires { request.setUnconfirmed(true); }) {
    request.setUnconfirmed(hasCacheRightFrom(attachCount_));
    return request.getUnconfirmed();
  }
  return false;
}

template <typename Results, typename Make>
Task<capnp::Response<Results>> Session::ask(Make make, kj::Maybe<kj::Promise<void>> after) {
  KJ_IF_MAYBE(first, after) co_await kj::mv(*first);
  auto pause = backoff();
  for (bool needsConfirmation = false;;) {
    co_await whenAttached();
    if (!attached()) continue;
    auto client = KJ_ASSERT_NONNULL(capability_);  // Read after the wait, to match `number`.
    auto number = attachCount_;
    auto era = era_;
    countCall();
    auto request = make(client);
    bool isUnconfirmed = !needsConfirmation && markUnconfirmed(request);
    kj::Promise<capnp::Response<Results>> sent = request.send();
    auto tried = co_await attempt(kj::mv(sent));
    KJ_IF_MAYBE(failure, tried.failure) {
      if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
      if (failure->getType() == kj::Exception::Type::DISCONNECTED) disconnect(number);
      co_await pause.wait();
      continue;
    }
    if (isUnconfirmed && !hasCacheRightFrom(number)) {
      needsConfirmation = true;  // an error may be outdated too
      continue;
    }
    auto answer = kj::mv(KJ_ASSERT_NONNULL(tried.value));
    constexpr bool isQuery = requires {
      request.setUnconfirmed(true);
    };
    if (!isQuery && !std::is_same_v<Results, schema::Session::StatfsResults>) noteChange();
    auto err = answer.getErr();
    if (err == Errno::NOT_LEADER) {
      disconnect(number);
    } else if (err == Errno::STALE || err == Errno::NOT_LIVE) {
      // Only the name server knows whether this refers to the inode or to the session (S7).
      co_await renewal();
      if (era == era_) co_return kj::mv(answer);
      continue;
    } else if (err != Errno::OVERLOADED && err != Errno::AGAIN) {
      // AGAIN means that no chain serves at the moment. Calls wait while servers are unreachable.
      co_return kj::mv(answer);
    }
    co_await pause.wait();
  }
}

}  // namespace dfs
