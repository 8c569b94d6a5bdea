// The accepting end of RPC connections: authenticates them, bounds strangers (A8), and ends those that lose their rights (A7).

#include "common/net/rpc_server.h"

#include "common/async/background_tasks.h"
#include "common/async/retry.h"
#include "common/net/local_socket.h"
#include "common/net/rpc_network.h"
#include "common/net/trust.h"
#include "common/net/wire.h"

#include <capnp/rpc-twoparty.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kStrangersMax = 256;
constexpr uint64_t kStrangerMs = 5'000;
constexpr uint64_t kRosterLagMs = 2'000;
constexpr size_t kStrangerBytesMax = 16 << 10;
constexpr uint64_t kCrowdedPauseMs = 1;   // between accepts, so that handshakes get their time
constexpr uint64_t kNewKeyGraceMs = 300;  // lets the reply to a rotation leave

class ListeningServer final : public StoreRpcServer {
 public:
  ListeningServer(Env& env, kj::Own<Listener> listener, Bootstrap bootstrap, LocalSocket local)
      : env_(env),
        trust_(env.network.trust()),
        listener_(kj::mv(listener)),
        bootstrap_(kj::mv(bootstrap)) {
    if (trust_ != nullptr) tasks_.add(followTrust());
    if (local == LocalSocket::ON) listenLocally();
    accepting_ = startAccepting(*listener_);
  }

  kj::StringPtr address() override { return listener_->address(); }
  size_t connectionCount() override { return connections_.size(); }
  size_t localConnectionCount() override {
    return std::ranges::count_if(connections_, [this](auto& entry) {
      return entry.second.onLocalSocket && !strangers_.contains(entry.first);
    });
  }

 private:
  struct Served {
    Served(kj::Own<capnp::MessageStream> framed, capnp::Capability::Client root)
        : network(newRpcNetwork(kj::mv(framed), capnp::rpc::twoparty::Side::SERVER)),
          rpc(capnp::makeRpcServer(*network, kj::mv(root))) {}
    kj::Own<RpcNetwork> network;
    capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
  };
  struct Incoming {
    RpcCaller caller;
    bool onLocalSocket = false;
    PeerProof proof = {};
    kj::Own<Served> served = {};  // null during the handshake
    kj::Promise<void> handshake = nullptr;
    kj::Promise<void> deadline = nullptr;  // of a stranger
  };

  kj::Promise<void> delay(uint64_t ms) { return env_.clock.sleep(ms); }

  void listenLocally() {
    auto* sockets = localSocketsOf(env_.network);
    if (sockets == nullptr || trust_ == nullptr) return;
    auto failed =
        kj::runCatchingExceptions([&]() { localListener_ = sockets->listenBeside(*listener_); });
    KJ_IF_MAYBE(e, failed) {
      KJ_LOG(WARNING, "no local socket: programs on this machine will use TCP", *e);
    }
    if (localListener_.get() != nullptr) acceptingLocally_ = startAccepting(*localListener_);
  }

  kj::Promise<void> startAccepting(Listener& listener) {
    return kj::Promise<void>(acceptAll(listener)).eagerlyEvaluate([](kj::Exception&& e) {
      KJ_LOG(ERROR, "no connections are accepted any more", e);
    });
  }

  Task<void> acceptAll(Listener& listener) {
    Backoff backoff(env_, 10, 1000);
    for (;;) {
      bool failed = false;
      try {
        auto stream = co_await listener.accept();
        take(kj::mv(stream), &listener == localListener_.get());
        backoff.reset();
      } catch (const kj::Exception& e) {
        // Too many open files, or a connection that broke while it was accepted: others may do better.
        KJ_LOG(WARNING, "a connection could not be accepted", e);
        failed = true;
      }
      if (failed) co_await backoff.wait();
      if (strangers_.size() > kStrangersMax) {
        drop(strangerToEvict());
        co_await delay(kCrowdedPauseMs);
      }
    }
  }

  void take(kj::Own<kj::AsyncIoStream> stream, bool onLocalSocket) {
    uint64_t number = ++accepted_;
    RpcCaller caller{originOf(*stream)};
    auto& incoming = connections_.emplace(number, Incoming{caller, onLocalSocket}).first->second;
    if (trust_ == nullptr) return serve(number, kj::mv(stream), {});
    bool local = address().startsWith("unix:");
    if (!local) incoming.caller.address = peerAddressOf(*stream);
    if (!onLocalSocket && (local || (trust_->keys() == nullptr && !trust_->isClosed()))) {
      return serve(
          number, kj::mv(stream),
          {.channel = local ? PeerProof::UNIX : PeerProof::PLAIN, .epoch = trust_->epoch()});
    }
    strangers_.insert(number);
    incoming.deadline =
        delay(kStrangerMs).then([this, number]() { dropLater(number); }).eagerlyEvaluate(nullptr);
    if (onLocalSocket) {
      auto& sockets = *localSocketsOf(env_.network);
      incoming.handshake =
          authenticate(number, authenticateLocalCaller(sockets, *trust_, kj::mv(stream)));
    } else {
      incoming.handshake = authenticate(number, trust_->accept(kj::mv(stream)));
    }
  }

  Task<void> authenticate(uint64_t number, kj::Promise<Trust::Accepted> handshake) {
    auto tried = co_await attempt(kj::mv(handshake));
    KJ_IF_MAYBE(accepted, tried.value) {
      // A follower or a store learns of a new machine a moment after it has joined (A8).
      if (trust_->isCertifiedButUnlisted(accepted->proof)) {
        co_await delay(kRosterLagMs).exclusiveJoin(untilListed(accepted->proof));
      }
      if (accepted->proof.epoch == trust_->epoch()) {
        auto failed = kj::runCatchingExceptions(
            [&]() { serve(number, kj::mv(accepted->stream), kj::mv(accepted->proof)); });
        if (failed == nullptr) co_return;
      }
    }
    dropLater(number);
  }

  Task<void> untilListed(PeerProof proof) {
    while (trust_->isCertifiedButUnlisted(proof)) co_await trust_->changed();
  }

  void serve(uint64_t number, kj::Own<kj::AsyncIoStream> stream, PeerProof proof) {
    auto& incoming = connections_.at(number);
    auto& caller = incoming.caller;
    if (trust_ != nullptr) {
      auto judged = trust_->judge(proof);
      judged.origin = caller.origin;
      judged.address = kj::mv(caller.address);
      caller = kj::mv(judged);
    }
    incoming.proof = kj::mv(proof);
    bool stranger = caller.access == Access::STRANGER;
    if (!stranger) {
      strangers_.erase(number);
      incoming.deadline = nullptr;
    }
    auto root = bootstrap_(caller);
    if (trust_ != nullptr) root = enforceAccess(kj::mv(root), caller, trust_->auditLog());
    incoming.served = kj::heap<Served>(
        newFramedStream(kj::mv(stream), stranger ? kStrangerBytesMax : UINT64_MAX), kj::mv(root));
    auto gone = incoming.served->network->onDisconnect().catch_([](kj::Exception&& e) {
      if (e.getType() != kj::Exception::Type::DISCONNECTED) {
        KJ_LOG(WARNING, "a connection has ended", e);
      }
    });
    // In a later turn: an RPC system must not go inside its own promise.
    tasks_.add(gone.then([]() { return kj::evalLater([]() {}); }).then([this, number]() {
      drop(number);
    }));
  }

  void drop(uint64_t number) {
    strangers_.erase(number);
    connections_.erase(number);
  }
  void dropLater(uint64_t number) {
    tasks_.add(kj::evalLater([this, number]() { drop(number); }));
  }

  uint64_t strangerToEvict() {
    std::map<std::string_view, std::vector<uint64_t>> byAddress;
    const std::vector<uint64_t>* most = nullptr;
    for (auto number : strangers_) {
      auto& same = byAddress[connections_.at(number).caller.address];
      same.push_back(number);
      if (most == nullptr || same.size() > most->size()) most = &same;
    }
    return most->front();
  }

  template <typename Predicate> void dropIf(Predicate predicate) {
    std::vector<uint64_t> numbers;
    for (auto& [number, incoming] : connections_) {
      if (incoming.served.get() != nullptr && predicate(incoming)) numbers.push_back(number);
    }
    for (auto number : numbers) drop(number);
  }

  Task<void> followTrust() {
    for (auto epoch = trust_->epoch();;) {
      co_await trust_->changed();
      dropIf([this](const Incoming& one) {
        return trust_->judge(one.proof).access != one.caller.access;
      });
      if (std::exchange(epoch, trust_->epoch()) == trust_->epoch()) continue;
      // The others learn of a new authority, or prove themselves to it, when they dial again.
      tasks_.add(delay(kNewKeyGraceMs).then([this, epoch]() {
        dropIf([epoch](const Incoming& one) { return one.proof.epoch < epoch; });
      }));
    }
  }

  Env& env_;
  Trust* const trust_;
  kj::Own<Listener> listener_;
  kj::Own<Listener> localListener_;  // null: it has no local socket
  Bootstrap bootstrap_;
  uint64_t accepted_ = 0;
  std::set<uint64_t> strangers_;  // and those who are still to authenticate
  std::map<uint64_t, Incoming> connections_;
  BackgroundTasks tasks_{"while a connection was taken down"};
  kj::Promise<void> accepting_ = nullptr;
  kj::Promise<void> acceptingLocally_ = nullptr;
};

}  // namespace

kj::Promise<kj::Own<RpcServer>> serveRpc(Env& env, kj::StringPtr address, Bootstrap bootstrap) {
  return env.network.listen(address).then(
      [&env, bootstrap = kj::mv(bootstrap)](kj::Own<Listener> listener) mutable {
        return kj::Own<RpcServer>(
            kj::heap<ListeningServer>(env, kj::mv(listener), kj::mv(bootstrap), LocalSocket::OFF));
      });
}

kj::Promise<kj::Own<StoreRpcServer>> serveStoreRpc(Env& env, kj::StringPtr address,
                                                   Bootstrap bootstrap, LocalSocket local) {
  return env.network.listen(address).then(
      [&env, local, bootstrap = kj::mv(bootstrap)](
          kj::Own<Listener> listener) mutable -> kj::Own<StoreRpcServer> {
        return kj::heap<ListeningServer>(env, kj::mv(listener), kj::mv(bootstrap), local);
      });
}

}  // namespace dfs
