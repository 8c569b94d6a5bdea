#include "common/net/secure_network.h"

#include "common/crypto/tls.h"
#include "common/net/address.h"
#include "common/net/local_socket.h"
#include "common/net/trust.h"

#include <list>

namespace dfs {
namespace {

constexpr uint64_t kKeysReloadMs = 2'000;
constexpr uint64_t kTlsProbeMs = 2'000;
constexpr uint64_t kLocalHandshakeMs = 1'000;  // whoever has taken the name may never answer

kj::Exception notConnected(const std::string& why) {
  return {kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::str(why)};
}

std::string resolved(const std::string& address, kj::AsyncIoStream& connection) {
  auto host = peerAddressOf(connection);
  if (host.find(':') != std::string::npos) host = "[" + host + "]";
  return host + address.substr(std::min(address.rfind(':'), address.size()));
}

class SecureNetwork final : public NetworkWithLocalSockets {
 public:
  SecureNetwork(Network& plain, Clock& clock, kj::Own<KeyStore> store,
                std::vector<MachineKeys> keys)
      : plain_(plain), clock_(clock), trust_(clock, kj::mv(store), kj::mv(keys)) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::StringPtr address) override {
    return connectTo(address, nullptr);
  }
  kj::Promise<kj::Own<Listener>> listen(kj::StringPtr address) override {
    startUpkeep();
    return plain_.listen(address);
  }
  Trust* trust() override { return &trust_; }
  LocalSockets* localSockets() override { return localSocketsOf(plain_); }
  Network& toStores() { return toStores_; }

 private:
  class ToStores final : public Network {
   public:
    explicit ToStores(SecureNetwork& network) : network_(network) {}
    kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::StringPtr address) override {
      return network_.connectTo(address, network_.localSockets());
    }
    kj::Promise<kj::Own<Listener>> listen(kj::StringPtr address) override {
      return network_.listen(address);
    }
    Trust* trust() override { return network_.trust(); }

   private:
    SecureNetwork& network_;
  };
  struct Dialed {
    kj::AsyncIoStream* stream;
    std::string address;
    MachineId server;  // zero: the connection is plain
    bool cut = false;
  };
  struct DialedList final : public kj::Refcounted {
    std::list<Dialed> all;
  };
  struct Secured {
    kj::Own<kj::AsyncIoStream> stream;  // null: `failure` says why
    MachineId server = {};
    std::string failure = {};
    bool final = false;  // the server claims to be of a closed cluster of this machine
    std::vector<std::string> listeners = {};  // possibleListeners(), if there are local sockets
  };

  kj::Promise<kj::Own<kj::AsyncIoStream>> connectTo(kj::StringPtr address, LocalSockets* local) {
    if (address.startsWith("unix:")) return plain_.connect(address);
    startUpkeep();
    return connectTcp(address.cStr(), local);
  }

  Task<kj::Own<kj::AsyncIoStream>> connectTcp(std::string address, LocalSockets* local) {
    std::string failure =
        std::string(kDenied) + "this is a secure cluster, and this program has no key for it";
    if (trust_.keysFor(address) != nullptr) {
      auto secured = co_await connectTls(address);
      if (secured.stream.get() != nullptr) {
        if (local != nullptr) co_await moveToLocalSocket(*local, secured);
        if (trust_.revoked().contains(secured.server)) {  // meanwhile
          kj::throwFatalException(notConnected("the server there was revoked"));
        }
        co_return track(kj::mv(secured.stream), address, secured.server);
      }
      failure = secured.failure;
      if (secured.final) kj::throwFatalException(notConnected(failure));
    }
    if (trust_.requiresTls(address)) kj::throwFatalException(notConnected(failure));
    auto stream = co_await plain_.connect(address.c_str());
    if (trust_.requiresTls(address) ||
        (trust_.hasKeys() && trust_.requiresTls(resolved(address, *stream)))) {
      kj::throwFatalException(notConnected(failure));
    }
    co_return track(kj::mv(stream), address, {});
  }

  Task<Secured> connectTls(std::string address) {
    // Throws if nobody answers. A client sends its certificate before it knows the server's cluster, so a wrong guess dials again.
    auto* keys = trust_.keysFor(address);
    for (bool guessed = true;; guessed = false) {
      auto cluster = keys->cluster;
      bool closed = keys->closed;
      auto identity = trust_.identityFor(*keys);
      auto stream = co_await plain_.connect(address.c_str());
      std::vector<std::string> listeners;
      if (localSockets() != nullptr) listeners = possibleListeners(*stream);
      kj::Promise<TlsConnection> handshake =
          tlsHandshake(kj::mv(stream), TlsSide::CLIENT, kj::mv(identity));
      auto tried = co_await attempt(kj::mv(handshake));
      if (tried.value == nullptr) {
        co_return Secured{
            {},
            {},
            "the TLS handshake failed. The server there may lack its key, or belong "
            "to an open cluster at an address that /etc/dfs/keys lists for a secure one"};
      }
      auto& tls = KJ_ASSERT_NONNULL(tried.value);
      keys = trust_.otherKeysFor(address, tls.peer);
      if (guessed && keys != nullptr) continue;
      auto failure = trust_.verifyServer(cluster, address, tls.peer);
      auto server = leafOf(tls.peer).value_or(Subject());
      if (!failure.empty()) co_return Secured{{}, {}, failure, closed && server.cluster == cluster};
      co_return Secured{
          .stream = kj::mv(tls.stream), .server = server.key, .listeners = kj::mv(listeners)};
    }
  }

  Task<void> moveToLocalSocket(LocalSockets& sockets, Secured& secured) {
    // Replaces the stream, or leaves it. The store has just answered over TCP, so a timeout here is not due to a pause of its own.
    kj::Own<kj::AsyncIoStream> socket;
    for (auto& bound : secured.listeners) {
      if (socket.get() == nullptr) socket = sockets.connectBeside(bound);
    }
    if (socket.get() == nullptr || trust_.keys() == nullptr) co_return;
    kj::Promise<kj::Own<kj::AsyncIoStream>> handshake = authenticateLocalServer(
        sockets, kj::mv(socket), trust_.identityFor(*trust_.keys()), secured.server);
    auto late =
        clock_.sleep(kLocalHandshakeMs).then([]() -> kj::Promise<kj::Own<kj::AsyncIoStream>> {
          return notConnected("no answer on the local socket");
        });
    auto tried = co_await attempt(handshake.exclusiveJoin(kj::mv(late)));
    KJ_IF_MAYBE(stream, tried.value) secured.stream = kj::mv(*stream);
  }

  kj::Own<kj::AsyncIoStream> track(kj::Own<kj::AsyncIoStream> stream, const std::string& address,
                                   const MachineId& server) {
    auto at = dialed_->all.insert(dialed_->all.end(), {stream.get(), address, server});
    return stream.attach(
        kj::defer([list = kj::addRef(*dialed_), at]() mutable { list->all.erase(at); }));
  }

  template <typename Predicate> void cutIf(Predicate predicate) {
    // Their users see the end of the connection, and dial again.
    for (auto& one : dialed_->all) {
      if (one.cut || !predicate(one)) continue;
      one.cut = true;
      kj::runCatchingExceptions([&]() { one.stream->shutdownWrite(); });
      kj::runCatchingExceptions([&]() { one.stream->abortRead(); });
    }
  }

  void startUpkeep() {
    if (upkeep_ != nullptr) return;
    upkeep_ = kj::Promise<void>(cutUntrusted())
                  .exclusiveJoin(upgradeForever())
                  .eagerlyEvaluate([](kj::Exception&& e) {
                    KJ_LOG(ERROR, "changes of this machine's keys are no longer noticed", e);
                  });
  }

  Task<void> cutUntrusted() {
    for (;;) {
      co_await trust_.changed();
      cutIf([this](const Dialed& one) {
        return one.server ? trust_.revoked().contains(one.server) : trust_.requiresTls(one.address);
      });
    }
  }

  Task<void> upgradeForever() {
    for (;;) {
      co_await clock_.sleep(kKeysReloadMs);
      trust_.reload();
      std::set<std::string> addresses;
      for (auto& one : dialed_->all) {
        if (!one.server && !one.cut && trust_.keysFor(one.address) != nullptr) {
          addresses.insert(one.address);
        }
      }
      kj::Vector<kj::Promise<void>> probes;
      for (auto& address : addresses) probes.add(upgrade(address));
      co_await kj::joinPromises(probes.releaseAsArray()).exclusiveJoin(clock_.sleep(kTlsProbeMs));
    }
  }

  Task<void> upgrade(std::string address) {
    auto tried = co_await attempt(kj::Promise<Secured>(connectTls(address)));
    KJ_IF_MAYBE(secured, tried.value) {
      if (secured->stream.get() == nullptr) co_return;
      cutIf([&](const Dialed& one) { return !one.server && one.address == address; });
    }
  }

  Network& plain_;
  Clock& clock_;
  Trust trust_;
  ToStores toStores_{*this};
  kj::Own<DialedList> dialed_ = kj::refcounted<DialedList>();
  kj::Maybe<kj::Promise<void>> upkeep_;
};

}  // namespace

kj::Own<Network> newSecureNetwork(Network& plain, Clock& clock, kj::Own<KeyStore> store,
                                  std::vector<MachineKeys> keys) {
  return kj::heap<SecureNetwork>(plain, clock, kj::mv(store), kj::mv(keys));
}

Network& networkToStores(Network& network) {
  auto* secure = dynamic_cast<SecureNetwork*>(&network);
  return secure == nullptr ? network : secure->toStores();
}

}  // namespace dfs
