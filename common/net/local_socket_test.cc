// Method: a store's RPC server and its callers on real sockets of this process, each with a secure network and keys of its own. Other
// users are played by changing what the kernel reports; tests/cluster/security/local-socket.sh has real ones.

#include "common/net/local_socket.h"

#include "common/async/bulk_io.h"
#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/base/checksum.h"
#include "common/crypto/tls.h"
#include "common/host/abstract_socket.h"
#include "common/host/real_env.h"
#include "common/net/host_port.h"
#include "common/net/peer.h"
#include "common/net/rpc_server.h"
#include "common/net/secure_network.h"
#include "rpc-schema/storage.capnp.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <optional>

namespace dfs {
namespace {

constexpr uint64_t kLocalTestPatienceMs = 30'000;

class EchoingDoor final : public schema::StoreDoor::Server {
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setPadding(context.getParams().getPadding());
    return kj::READY_NOW;
  }
  kj::Promise<void> replica(ReplicaContext) override { return kj::READY_NOW; }
};

class HostWithOtherUsers final : public NetworkWithLocalSockets, private LocalSockets {
 public:
  explicit HostWithOtherUsers(Network& host) : host_(host), sockets_(*localSocketsOf(host)) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::StringPtr address) override {
    return host_.connect(address);
  }
  kj::Promise<kj::Own<Listener>> listen(kj::StringPtr address) override {
    return host_.listen(address);
  }
  LocalSockets* localSockets() override { return this; }

  std::optional<std::string> reportedPeer;  // in place of the kernel's answer
  std::optional<std::string> relayedTo;     // every local connection ends beside this address

 private:
  kj::Own<Listener> listenBeside(Listener& tcp) override { return sockets_.listenBeside(tcp); }
  kj::Own<kj::AsyncIoStream> connectBeside(const std::string& bound) override {
    return sockets_.connectBeside(relayedTo.value_or(bound));
  }
  std::string ownUser() override { return sockets_.ownUser(); }
  std::string peerUser(kj::AsyncIoStream& socket) override {
    return reportedPeer.value_or(sockets_.peerUser(socket));
  }
  std::string ownName(kj::AsyncIoStream& socket) override { return sockets_.ownName(socket); }
  std::string peerName(kj::AsyncIoStream& socket) override { return sockets_.peerName(socket); }

  Network& host_;
  LocalSockets& sockets_;
};

struct LocalWorld {
  struct Program {
    Program(LocalWorld& w, MachineKeys ownKeys)
        : keys(kj::mv(ownKeys)),
          host(*w.plain),
          network(newSecureNetwork(host, w.clock, {}, {keys})),
          env{w.clock, w.random, *network, *w.disk} {
      network->trust()->useCluster(keys.cluster);
    }
    MachineKeys keys;
    HostWithOtherUsers host;
    kj::Own<Network> network;
    Env env;
  };

  template <typename T> T wait(kj::Promise<T> promise) {
    return withTimeout(store.env, kLocalTestPatienceMs, kj::mv(promise)).wait(io.waitScope);
  }

  kj::Own<StoreRpcServer> serve(Program& program, const std::string& at, LocalSocket local) {
    auto door = [](const RpcCaller&) -> capnp::Capability::Client {
      return kj::heap<EchoingDoor>();
    };
    return wait(serveStoreRpc(program.env, at.c_str(), door, local));
  }

  void start(const std::string& at = "127.0.0.1:0", LocalSocket local = LocalSocket::ON) {
    server = nullptr;
    server = serve(store, at, local);
    address = "127.0.0.1:" + portOf(server->address().cStr());
  }

  void setClientRole(Role role) {
    Roster roster{SecurityMode::CLOSED};
    roster.machines[machineOf(client.keys.privateKey)] = {role, "client"};
    store.network->trust()->setRoster(roster);
  }

  kj::Own<Connection> dialStore(Program& program) {
    Env env{clock, random, networkToStores(*program.network), *disk};
    return wait(dial(env, textsOf({address}), kLocalTestPatienceMs));
  }

  void echo(capnp::Capability::Client door, unsigned bytes = 8) {
    auto request = door.castAs<schema::StoreDoor>().adminRequest();
    auto padding = request.initPadding(bytes);
    for (unsigned at = 0; at < bytes; at += 1009) padding[at] = static_cast<kj::byte>(at + 1);
    auto check = [sum = checksum(padding)](auto answer) {
      EXPECT_EQ(checksum(answer.getPadding()), sum);
    };
    wait(request.send().then(check));
  }

  size_t localConnectionsWhileCalling() {
    auto connection = dialStore(client);
    echo(connection->bootstrap());
    return server->localConnectionCount();
  }

  bool isDenied(kj::Promise<void> call) {
    auto failure = wait(attempt(kj::mv(call)));
    KJ_IF_MAYBE(e, failure) return isDenial(e->getDescription().cStr());
    return false;
  }

  kj::AsyncIoContext io = kj::setupAsyncIo();
  RealClock clock{io.provider->getTimer()};
  RealRandom random;
  WorkerPool pool{1, "test"};
  kj::Own<Disk> disk = newRealDisk(pool, -1, "");
  kj::Own<Network> plain = newRealNetwork(io);
  Authority authority = Authority::create({1, 2}, newSecret());
  Program store{*this, issueServerKeys(authority, "store")};
  Program client{*this, issueServerKeys(authority, "client")};
  kj::Own<StoreRpcServer> server;
  std::string address;
};

schema::StoreDoor::Client doorOfConnection(Connection& connection) {
  return connection.bootstrap().castAs<schema::StoreDoor>();
}

TEST(LocalSocket, CarriesFramesOfAllSizesWhereverTheStoreListens) {
  for (const auto* at : {"127.0.0.1:0", "0.0.0.0:0"}) {
    LocalWorld w;
    w.start(at);
    auto connection = w.dialStore(w.client);
    for (unsigned bytes : {8, 2'000'000, 20'000, 600'001}) w.echo(connection->bootstrap(), bytes);
    EXPECT_EQ(w.server->localConnectionCount(), 1U) << at;
  }
}

TEST(LocalSocket, IsUnencryptedAndHasThreads) {
  LocalWorld w;
  w.start();
  auto stream = w.wait(networkToStores(*w.client.network).connect(w.address.c_str()));
  EXPECT_NE(bulkIoOf(*stream), nullptr);
  sockaddr_storage peer{};
  kj::uint size = sizeof peer;
  stream->getpeername(reinterpret_cast<sockaddr*>(&peer), &size);  // a TLS stream would throw
  EXPECT_EQ(peer.ss_family, AF_UNIX);
}

TEST(LocalSocket, APeerFallsBackToTcpAndReturnsWithTheSocket) {
  LocalWorld w;
  w.start();
  Peer peer(w.client.env, textsOf({w.address}));
  for (auto local : {LocalSocket::ON, LocalSocket::OFF, LocalSocket::ON}) {
    w.start(w.address, local);
    while (peer.isConnected()) w.wait(w.clock.sleep(1));
    w.echo(w.wait(peer.connected()));
    EXPECT_EQ(w.server->localConnectionCount(), local == LocalSocket::ON ? 1U : 0U);
  }
}

TEST(LocalSocket, ARestrictedKeyHasItsRoleUntilItIsRevoked) {
  LocalWorld w;
  w.start();
  w.setClientRole(Role::RESTRICTED);
  auto connection = w.dialStore(w.client);
  w.echo(connection->bootstrap());
  EXPECT_TRUE(w.isDenied(doorOfConnection(*connection).replicaRequest().send().ignoreResult()));
  EXPECT_EQ(w.server->localConnectionCount(), 1U);

  w.setClientRole(Role::REVOKED);
  w.wait(connection->onDisconnect());
  connection = w.dialStore(w.client);
  EXPECT_TRUE(w.isDenied(doorOfConnection(*connection).adminRequest().send().ignoreResult()));
  EXPECT_EQ(w.server->localConnectionCount(), 0U);
}

TEST(LocalSocket, AClientLeavesARevokedStore) {
  LocalWorld w;
  w.start();
  auto connection = w.dialStore(w.client);
  w.echo(connection->bootstrap());
  ASSERT_EQ(w.server->localConnectionCount(), 1U);
  w.client.network->trust()->addRevoked({machineOf(w.store.keys.privateKey)});
  w.wait(connection->onDisconnect());
}

TEST(LocalSocket, ACallerWithoutAKeyIsAStranger) {
  LocalWorld w;
  w.start();
  auto keys = w.client.keys;
  keys.privateKey.clear();
  keys.certificates.clear();
  LocalWorld::Program stranger(w, keys);
  auto connection = w.dialStore(stranger);
  EXPECT_TRUE(w.isDenied(doorOfConnection(*connection).adminRequest().send().ignoreResult()));
  EXPECT_EQ(w.server->localConnectionCount(), 0U);
}

TEST(LocalSocket, FramesBeforeTheHandshakeEndTheConnection) {
  // Without TLS, and inside it, as from a TCP connection that somebody relays to the socket.
  for (bool encrypted : {false, true}) {
    LocalWorld w;
    w.start();
    auto stream = localSocketsOf(*w.plain)->connectBeside(w.address);
    ASSERT_NE(stream.get(), nullptr);
    if (encrypted) {
      auto identity = w.client.network->trust()->identityFor(w.client.keys);
      stream =
          w.wait<TlsConnection>(tlsHandshake(kj::mv(stream), TlsSide::CLIENT, kj::mv(identity)))
              .stream;
    }
    auto frame = "DFS1" + std::string(60, '\0');
    w.wait(stream->write(frame.data(), frame.size()));
    auto answer = w.wait(attempt(stream->readAllBytes()));  // ends, perhaps with a reset
    KJ_IF_MAYBE(bytes, answer.value) {
      EXPECT_EQ(bytes->size() > 0, encrypted);
    }
    EXPECT_EQ(w.server->localConnectionCount(), 0U);
  }
}

TEST(LocalSocket, EitherEndRefusesARelayOfAnotherOrAnUnknownUser) {
  for (const auto& relay : {globalUserName(geteuid() + 1), std::string()}) {
    for (auto end : {&LocalWorld::client, &LocalWorld::store}) {
      LocalWorld w;
      w.start();
      (w.*end).host.reportedPeer = relay;
      EXPECT_EQ(w.localConnectionsWhileCalling(), 0U);
    }
  }
}

Task<void> relayOneCaller(Listener* listener, kj::Own<kj::AsyncIoStream> store, bool* wasCalled) {
  auto caller = co_await listener->accept();
  *wasCalled = true;
  auto eitherEnds = caller->pumpTo(*store).exclusiveJoin(store->pumpTo(*caller));
  co_await kj::mv(eitherEnds);
}

TEST(LocalSocket, ARelayWithTheUidOfBothEndsIsRefused) {
  // As from a container that shares the network but has no keys.
  LocalWorld w;
  w.start();
  auto& sockets = *localSocketsOf(*w.plain);
  auto tcp = w.wait(w.plain->listen("127.0.0.1:0"));
  auto listener = sockets.listenBeside(*tcp);
  auto toStore = sockets.connectBeside(w.address);
  ASSERT_NE(toStore.get(), nullptr);
  bool wasCalled = false;
  auto relay = relayOneCaller(listener.get(), kj::mv(toStore), &wasCalled);
  w.client.host.relayedTo = tcp->address().cStr();
  EXPECT_EQ(w.localConnectionsWhileCalling(), 0U);
  EXPECT_TRUE(wasCalled);
}

TEST(LocalSocket, AnotherServerOnTheSocketIsRefused) {
  LocalWorld w;
  w.start();
  LocalWorld::Program other(w, issueServerKeys(w.authority, "other"));
  auto otherServer = w.serve(other, "127.0.0.1:0", LocalSocket::ON);
  w.client.host.relayedTo = otherServer->address().cStr();
  auto connection = w.dialStore(w.client);
  w.echo(connection->bootstrap());
  EXPECT_EQ(otherServer->localConnectionCount(), 0U);
}

TEST(LocalSocket, ASilentSquatterStopsNeitherTheStoreNorItsClients) {
  LocalWorld w;
  w.start("127.0.0.1:0", LocalSocket::OFF);
  auto squatter = listenAbstract("dfs-store/" + w.address);
  w.start(w.address);
  EXPECT_EQ(w.localConnectionsWhileCalling(), 0U);
  kj::AutoCloseFd visitor(accept(squatter, nullptr, nullptr));
  EXPECT_GE(visitor.get(), 0) << "the client has not tried that name";
}

TEST(LocalSocket, TheUidOfUnmappedUsersNamesNobody) {
  EXPECT_NE(globalUserName(0), "");
  EXPECT_NE(globalUserName(0), globalUserName(1));
  EXPECT_EQ(globalUserName(65534), "");
}

}  // namespace
}  // namespace dfs
