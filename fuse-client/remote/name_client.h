#pragma once
// The session at the name server: dials, attaches, renews, claims after a reconnect, repeats what
// was in flight, follows the view; and starts another session when this one has ended.
//
// Thread: the loop's. Owner: the Vfs. Dropping it drops the connection without ending the session.
// Invariants:
//   1. The lease counts from when the renewal was sent, less drift and margin (T1 to T4).
//   2. A mutation has one request id for ever and is repeated until it is answered or its session
//      has ended; whoever asked for it may be gone.
//   3. era() moves exactly when a session ends; what was made under another era is worth nothing.
//   4. Sequences in flight stay within kAnswerWindow (S6).

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/moment.h"
#include "common/cluster/view.h"
#include "common/posix/file_lock.h"
#include "fuse-client/remote/ahead.h"
#include "fuse-client/remote/cluster_clock.h"
#include "fuse-client/remote/look_ahead.h"
#include "fuse-client/remote/memory.h"
#include "fuse-client/remote/owned.h"
#include "fuse-client/remote/request_window.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/namespace.capnp.h>

#include <kj/function.h>

#include <atomic>
#include <string>
#include <vector>

namespace dfs {

class NameEvents {
  // What the name server and the life of the session ask of the file system above.
 public:
  struct Claim {
    InodeId ino;
    uint64_t sequence;  // 0: no lease, only the pin
    bool pinned;
    bool isNew = false;  // the name server may not know the inode yet
  };
  virtual std::vector<Claim> claims() = 0;
  virtual std::vector<FileLock> lockClaims() = 0;
  // What it is not told here the name server takes back.
  virtual void recall(InodeId ino, uint64_t sequence) = 0;
  virtual std::vector<InodeId> stillUsed(std::vector<InodeId> inos) = 0;
  // Those in use stay pinned from now on, until unpin (G4).
  virtual bool holds(InodeId ino) = 0;
  // Exclusively, and nobody waits for it.
  virtual void moved(InodeId ino) = 0;
  // What was told of its attributes may be over.
  virtual kj::Maybe<WorkOrigin> originOfWork(SessionId session, uint64_t sinceMs) = 0;
  // Of what was done since that bootMs. Null: this client does not recover the work of ended sessions.
  virtual void sessionEnded(SessionId session) = 0;
  // S3. Called before anything is asked under the new session.
};

struct NameClientOptions {
  std::vector<std::string> nameservers;
  std::string host;
  std::string what;
  schema::Names names = schema::Names::AS_THE_CLUSTER;
  std::atomic<uint64_t>* sessionAt = nullptr;
  // Where the session's number is kept for whoever outlives this process, if anywhere; 0: it has ended.
  GroupMemory groupMemory = {};
  bool isCommand = false;  // as in NameServer.attach
};

struct Applied {
  Errno err = Errno::IO;  // IO also when the session ended before the outcome was known
  kj::Maybe<capnp::Response<schema::Session::ApplyResults>> response;  // there if it was answered
  uint64_t era = 0;
};

enum class Order { AFTER_ALL, ANY };
// Of a question: after all changes that this mount has made, or where these play no part.

class NameClient final : private kj::TaskSet::ErrorHandler {
 public:
  NameClient(Env& env, NameClientOptions options, NameEvents& events);
  ~NameClient() noexcept(false);
  KJ_DISALLOW_COPY(NameClient);

  void start();
  kj::Promise<void> ready();
  // The first session is there. Throws with a sentence if the cluster refuses.

  // --- the session
  SessionId session() const { return session_; }
  uint64_t era() const { return era_; }
  uint64_t attachNumber() const { return attachNumber_; }
  Uuid cluster() const { return cluster_; }
  bool attached() const { return capability_ != nullptr; }
  bool leaseValid();
  kj::Promise<void> whenValid();
  // The lease is valid at the moment it resolves.
  kj::Promise<void> renewal();
  // Resolves after a renewal that was sent after this call, or after a session's end: ask era().
  kj::Promise<schema::Session::Client> whenAttached();
  kj::Promise<void> end();
  // A clean unmount. Nothing may be asked afterwards.

  // --- the cluster's clock
  ClusterClock& clock() { return clock_; }

  Memory& memory() { return memory_; }
  // What may be answered without asking.

  // --- the view
  const View& view() const { return view_; }
  uint64_t sessionView() const { return sessionView_; }  // the first that knows this session
  kj::Promise<void> viewAtLeast(uint64_t version);
  kj::Promise<void> viewAfter(uint64_t version) { return viewAtLeast(version + 1); }
  kj::Promise<void> epochAfter(ChainId chain, uint64_t epoch, uint64_t era);
  // Resolves when the chain stands at another epoch, or the era at another number.

  // --- calls
  template <typename Results, typename Make>
  Task<capnp::Response<Results>> ask(Make make, Order order = Order::AFTER_ALL) {
    // `make` fills a request of a session; called again for each try. For what may be repeated.
    if (order == Order::AFTER_ALL && !ahead_.empty()) co_await ahead_.caughtUp();
    Backoff backoff(env_, kFirstBackoffMs, kLastBackoffMs);
    for (;;) {
      auto client = co_await whenAttached();
      auto number = attachCount_;
      auto era = era_;
      ++calls_;
      kj::Promise<capnp::Response<Results>> sent = make(client).send();
      auto tried = co_await attempt(kj::mv(sent));
      KJ_IF_MAYBE(failure, tried.failure) {
        if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
        if (failure->getType() == kj::Exception::Type::DISCONNECTED) lost(number);
        co_await backoff.wait();
        continue;
      }
      auto answer = kj::mv(KJ_ASSERT_NONNULL(tried.value));
      auto err = answer.getErr();
      if (err == Errno::NOT_LEADER) {
        lost(number);
      } else if (err == Errno::STALE || err == Errno::NOT_LIVE) {
        // Of the inode or of the session? Only the name server knows (S7).
        co_await renewal();
        if (era == era_) co_return kj::mv(answer);
        continue;
      } else if (err != Errno::OVERLOADED && err != Errno::AGAIN) {
        // AGAIN: no chain serves at the moment, and while servers are away calls wait.
        co_return kj::mv(answer);
      }
      co_await backoff.wait();
    }
  }

  kj::Promise<Applied> apply(kj::Function<void(schema::Command::Builder)> fill,
                             kj::Maybe<uint64_t> onlyEra = nullptr);
  // One mutation, exactly once. Dropping the promise does not stop what has been sent. onlyEra: what
  // rests on a lease must not be sent by the session after (IO). Some are answered before they are sent (D).
  kj::Promise<Applied> applyReplayed(schema::Command::Reader command);
  // The same for a step of a replay, which all other mutations wait for. IO if the session ends first.

  class Request {
    // A number by which the name server knows a mutation for ever, until it is answered.
   public:
    explicit Request(NameClient& names);
    ~Request() noexcept(false);
    KJ_DISALLOW_COPY(Request);
    RequestId id() const { return {session_.value, sequence_}; }

   private:
    NameClient& names_;
    const uint64_t era_;
    const SessionId session_;
    const uint64_t sequence_;
  };
  bool mayRequest() const { return window_.isOpen(); }
  kj::Own<Request> newRequest() { return kj::heap<Request>(*this); }  // REQUIRES: mayRequest()
  uint64_t answeredUpTo() const { return window_.oldest() - 1; }  // REQUIRES: a Request
  void madeAt(uint64_t index);  // of the log: an answer to a change that is not on the disk yet
  Ahead& ahead() { return ahead_; }
  Owned& owned() { return owned_; }
  LookAhead& lookAhead() { return lookAhead_; }
  bool holds(InodeId ino);
  // Exclusively, and nobody waits for it.

  Task<Errno> durable();
  // All names that anybody has been told of by now, and attributes, are on the disk. IO, once: some that this client has changed are
  // lost, for the name server's machine had a power cut before.
  bool delays() const { return delaysNames_; }
  // As a local disk does: what is answered may be lost with this machine until it is synced.
  bool allDurable() const { return ahead_.empty() && made_ == Moment(); }
  // No change of this mount's names that durable() would wait for.
  bool inDoubt() const { return made_.name != 0 && madeAttach_ != attachCount_; }
  // That may have been.

  void acknowledge(InodeId ino, uint64_t sequence, bool canWait);
  // A grant (G5). canWait: for the next command, which takes it along, but for 2 ms at most.

  // --- file locks. Their order, and what a repeat may do, is the caller's matter (vfs/locks).
  kj::Promise<kj::Maybe<Errno>> lock(FileLock lock, bool wait, uint64_t ticket);
  // One try. Null: what became of it is not known, or it was not looked at; if attached() does not
  // hold now, the claims of the next attach decide. REQUIRES attached().
  void cancelLock(uint64_t ticket);
  // The answer to lock() says what came of it.
  uint64_t newTicket() { return nextTicket_++; }

  void background(kj::Promise<void> work) { tasks_.add(kj::mv(work)); }

  std::string describe();

 private:
  class CallbackServer;
  static constexpr uint64_t kFirstBackoffMs = 20;
  static constexpr uint64_t kLastBackoffMs = 1000;
  static constexpr uint64_t kSilenceMs = 5'000;
  struct Grant {
    InodeId ino;
    uint64_t sequence;
  };

  Task<void> live();
  Task<bool> attachOnce();
  // False: try again after a pause.
  Task<bool> claimAll(schema::Session::Client client);
  Task<void> renewFor(uint64_t number, schema::Session::Client client);
  Task<void> followView(uint64_t number, schema::Session::Client client);
  kj::Promise<void> leaves(uint64_t number);
  // Resolves when that attach is not the one that counts any more.
  Task<kj::Maybe<Errno>> lockOnce(FileLock lock, bool wait, uint64_t ticket);
  kj::Promise<Applied> send(kj::Own<capnp::MallocMessageBuilder> message,
                            kj::Maybe<uint64_t> onlyEra, Order order = Order::AFTER_ALL);
  kj::Maybe<kj::Promise<Applied>> answerAhead(kj::Own<capnp::MallocMessageBuilder>& message);
  Task<void> mutate(kj::Own<capnp::MallocMessageBuilder> message, kj::Own<Memory::Change> change,
                    kj::Maybe<uint64_t> onlyEra, Order order,
                    kj::Own<kj::PromiseFulfiller<Applied>> fulfiller);
  void takeGrant(schema::Session::ApplyResults::Reader answer, bool isWanted);
  Task<void> sendGrantsLater();
  Task<void> sendGrant(Grant grant);
  void setSession(uint64_t id);
  void lost(uint64_t number);
  void sessionHasEnded(kj::StringPtr how);
  void extendLease(uint64_t sentMs, uint32_t leaseMs);
  void takeView(schema::View::Reader view);
  void taskFailed(kj::Exception&& exception) override;

  Env& env_;
  const NameClientOptions options_;
  NameEvents& events_;
  LeaderLink leader_;

  SessionId session_;
  bool fresh_ = true;  // this session's id was never answered
  uint64_t era_ = 1;
  uint64_t attachNumber_ = 0;
  uint64_t attachCount_ = 0;  // ours: one for each attach that was answered
  Uuid cluster_;
  Moment heard_;  // the last that a name server has told (N6); stays when sessions end
  kj::Maybe<schema::Session::Client> capability_;
  uint64_t validUntilMs_ = 0;
  ClusterClock clock_;
  Memory memory_;
  uint64_t sessionView_ = 0;
  bool ending_ = false;
  std::string trouble_;  // why there is no session now

  uint64_t renewalWanted_ = 0;
  uint64_t renewalsSent_ = 0;
  uint64_t renewalsAnswered_ = 0;

  View view_;
  uint64_t calls_ = 0;  // to the name server, but renewals and the view's
  uint64_t nextTicket_ = 1;
  RequestWindow window_{kAnswerWindow};
  bool delaysNames_ = false;   // the name server: they are on its disk soon after the answer
  Moment term_;                // as this attach was told
  Moment made_;                // of the last answer to a command that was not on the disk yet
  uint64_t madeAttach_ = 0;    // in which that came
  bool takesGranted_ = false;  // the name server: acknowledgements with commands
  std::vector<Grant> grants_;  // to be acknowledged with the next command
  bool sendingGrants_ = false;

  Owned owned_;
  LookAhead lookAhead_;
  Ahead ahead_;

  Signal changed_;      // attached, lost, ended, renewed
  Signal renewWanted_;  // somebody needs one now
  Signal viewChanged_;
  Signal broken_;
  kj::Maybe<kj::Exception> refused_;
  kj::TaskSet tasks_;
};

}  // namespace dfs
