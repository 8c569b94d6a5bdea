#include "common/host/real_env.h"

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/host/abstract_socket.h"
#include "common/host/descriptors.h"
#include "common/host/tcp_stream.h"
#include "common/net/address.h"
#include "common/net/local_socket.h"
#include "common/net/resolver.h"
#include "common/text/sentence.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

constexpr int kUserTimeoutMs = 10'000;  // unacknowledged for so long: the peer is gone
constexpr int kKeepIdleSec = 5;
constexpr int kKeepEverySec = 2;
constexpr int kKeepTries = 3;
constexpr uint32_t kNetworkThreadsMax = 4;  // more than one loop can keep busy

void tune(kj::AsyncIoStream& stream) {
  // All are improvements: where one is refused (Unix sockets) the connection works without.
  auto set = [&](int level, int option, int value) {
    kj::runCatchingExceptions([&]() { stream.setsockopt(level, option, &value, sizeof value); });
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kKeepIdleSec);
  set(IPPROTO_TCP, TCP_KEEPINTVL, kKeepEverySec);
  set(IPPROTO_TCP, TCP_KEEPCNT, kKeepTries);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, kUserTimeoutMs);
}

class TcpStreams {
  // Turns KJ's TCP streams into ours. They have threads of their own, so that no transfer waits behind a disk. A store's local socket gets
  // a large buffer and is treated alike. Other Unix sockets stay as they are: they buffer too little to pay for a trip to a thread.
 public:
  explicit TcpStreams(kj::UnixEventPort& port)
      : port_(port),
        pool_(std::clamp(std::thread::hardware_concurrency(), 1U, kNetworkThreadsMax), "dfs-net") {}

  kj::Own<kj::AsyncIoStream> adopt(kj::Own<kj::AsyncIoStream> stream) {
    tune(*stream);
    return newTcpStream(port_, pool_, descriptorOf(*stream));
  }
  kj::Own<kj::AsyncIoStream> adoptLocal(kj::AutoCloseFd socket) {
    enlargeSendBuffer(socket);
    return newTcpStream(port_, pool_, kj::mv(socket));
  }

  static kj::AutoCloseFd descriptorOf(kj::AsyncIoStream& stream) {
    int fd = KJ_ASSERT_NONNULL(stream.getFd());
    int copy;
    KJ_SYSCALL(copy = fcntl(fd, F_DUPFD_CLOEXEC, 0));
    return kj::AutoCloseFd(copy);
  }

 private:
  kj::UnixEventPort& port_;
  WorkerPool pool_;
};

bool isUnix(kj::StringPtr address) {
  return address.startsWith("unix:");
}

sockaddr_un unixAddress(kj::StringPtr path) {
  sockaddr_un addr{};
  addr.sun_family = AF_UNIX;
  KJ_REQUIRE(path.size() < sizeof addr.sun_path,
             "the path of a Unix socket is too long for its 107 bytes; use a shorter directory",
             path);
  memcpy(addr.sun_path, path.begin(), path.size());
  return addr;
}

void removeStale(kj::StringPtr path) {
  // A socket's file outlives its process. If nobody answers there it is of no use to anybody.
  auto addr = unixAddress(path);
  int fd;
  KJ_SYSCALL(fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  kj::AutoCloseFd own(fd);
  int rc = connect(fd, reinterpret_cast<sockaddr*>(&addr), sizeof addr);
  // EAGAIN: it listens and has more callers than it can take at once.
  if (rc == 0 || errno == EAGAIN) KJ_FAIL_REQUIRE("another process listens there already", path);
  if (errno == ECONNREFUSED) unlink(path.cStr());
}

class RealListener final : public Listener {
 public:
  RealListener(kj::Own<kj::ConnectionReceiver> receiver, kj::String address, TcpStreams& tcp)
      : tcp_(tcp), receiver_(kj::mv(receiver)), address_(kj::mv(address)) {}
  ~RealListener() noexcept(false) {
    if (isUnix(address_)) unlink(address_.cStr() + 5);
  }

  kj::Promise<kj::Own<kj::AsyncIoStream>> accept() override {
    if (isUnix(address_)) return receiver_->accept();
    return receiver_->accept().then(
        [&tcp = tcp_](kj::Own<kj::AsyncIoStream> stream) { return tcp.adopt(kj::mv(stream)); });
  }
  kj::StringPtr address() override { return address_; }

  std::string boundAddress() {
    // REQUIRES: it listens on TCP.
    sockaddr_storage storage{};
    kj::uint length = sizeof storage;
    receiver_->getsockname(reinterpret_cast<sockaddr*>(&storage), &length);
    return numericAddress(reinterpret_cast<sockaddr*>(&storage));
  }

 private:
  TcpStreams& tcp_;
  kj::Own<kj::ConnectionReceiver> receiver_;
  kj::String address_;
};

class LocalListener final : public Listener {
 public:
  LocalListener(kj::Own<kj::ConnectionReceiver> receiver, const std::string& name, TcpStreams& tcp)
      : tcp_(tcp), receiver_(kj::mv(receiver)), address_(kj::str("@", name.c_str())) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> accept() override {
    return receiver_->accept().then([&tcp = tcp_](kj::Own<kj::AsyncIoStream> stream) {
      return tcp.adoptLocal(TcpStreams::descriptorOf(*stream));
    });
  }
  kj::StringPtr address() override { return address_; }

 private:
  TcpStreams& tcp_;
  kj::Own<kj::ConnectionReceiver> receiver_;
  kj::String address_;
};

class RealLocalSockets final : public LocalSockets {
 public:
  RealLocalSockets(kj::LowLevelAsyncIoProvider& io, TcpStreams& tcp) : io_(io), tcp_(tcp) {}

  kj::Own<Listener> listenBeside(Listener& tcp) override {
    if (isUnix(tcp.address())) return {};
    auto name = nameBeside(kj::downcast<RealListener>(tcp).boundAddress());
    auto receiver = io_.wrapListenSocketFd(listenAbstract(name),
                                           kj::LowLevelAsyncIoProvider::ALREADY_CLOEXEC |
                                               kj::LowLevelAsyncIoProvider::ALREADY_NONBLOCK);
    return kj::heap<LocalListener>(kj::mv(receiver), name, tcp_);
  }

  kj::Own<kj::AsyncIoStream> connectBeside(const std::string& bound) override {
    auto socket = connectAbstract(nameBeside(bound));
    if (socket.get() < 0) return {};
    return tcp_.adoptLocal(kj::mv(socket));
  }

  std::string ownUser() override { return globalUserName(geteuid()); }
  std::string peerUser(kj::AsyncIoStream& socket) override {
    return globalUserName(peerUid(KJ_ASSERT_NONNULL(socket.getFd())));
  }
  std::string ownName(kj::AsyncIoStream& socket) override {
    return ownSocketName(KJ_ASSERT_NONNULL(socket.getFd()));
  }
  std::string peerName(kj::AsyncIoStream& socket) override {
    return peerSocketName(KJ_ASSERT_NONNULL(socket.getFd()));
  }

 private:
  static std::string nameBeside(const std::string& bound) { return "dfs-store/" + bound; }

  kj::LowLevelAsyncIoProvider& io_;
  TcpStreams& tcp_;
};

Task<kj::Own<kj::AsyncIoStream>> connectToAny(kj::Network& network, Resolver& resolver,
                                              std::string address) {
  auto numbers = co_await resolver.resolve(address);
  kj::Maybe<kj::Exception> failure;
  for (auto& number : numbers) {
    auto place = co_await network.parseAddress(number);
    auto tried = co_await attempt(place->connect());
    KJ_IF_MAYBE(stream, tried.value) co_return kj::mv(*stream);
    failure = kj::mv(tried.failure);
  }
  kj::throwFatalException(kj::mv(KJ_ASSERT_NONNULL(failure)));
}

Task<kj::Own<Listener>> listenTcp(kj::Network& network, TcpStreams& tcp, kj::String address) {
  // KJ looks names up here and may block: nothing is served yet.
  auto colon = KJ_REQUIRE_NONNULL(address.findLast(':'), "an address needs a port", address);
  auto place = co_await network.parseAddress(address);
  if (isOwnNameOnDebian(address, place->toString())) {
    auto all = kj::str("0.0.0.0", address.slice(colon));
    KJ_LOG(WARNING,
           "this machine's name is loopback to itself, by /etc/hosts, so no other machine can call "
           "this address: listen on all addresses, or on the one that others know",
           address, all);
  }
  auto receiver = place->listen();
  sockaddr_storage storage{};
  auto bound = reinterpret_cast<sockaddr*>(&storage);
  kj::uint length = sizeof storage;
  receiver->getsockname(bound, &length);
  char host[256] = "";
  gethostname(host, sizeof host - 1);
  auto called = calledAt(address, bound, host);
  // A machine whose own name means nothing to itself has none for others.
  bool known = false;
  auto asked = network.parseAddress(called).then([&](kj::Own<kj::NetworkAddress>) { known = true; },
                                                 [](kj::Exception&&) {});
  co_await kj::mv(asked);
  if (!known) called = kj::str(address.slice(0, colon), ":", receiver->getPort());
  co_return kj::heap<RealListener>(kj::mv(receiver), kj::mv(called), tcp);
}

class RealNetwork final : public NetworkWithLocalSockets {
 public:
  explicit RealNetwork(kj::AsyncIoContext& io)
      : io_(io),
        network_(io.provider->getNetwork()),
        resolver_(*io.lowLevelProvider),
        tcp_(io.unixEventPort),
        local_(*io.lowLevelProvider, tcp_) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::StringPtr address) override {
    bool unix = isUnix(address);
    if (unix) unixAddress(address.slice(5));
    return kj::Promise<kj::Own<kj::AsyncIoStream>>(
               connectToAny(network_, resolver_, address.cStr()))
        .then([this, unix](kj::Own<kj::AsyncIoStream> stream) {
          return unix ? kj::mv(stream) : tcp_.adopt(kj::mv(stream));
        })
        .catch_([text = kj::str(address)](kj::Exception&& e) -> kj::Own<kj::AsyncIoStream> {
          // Whatever the reason (refused, no such file, no such host), to try again may help.
          kj::throwFatalException(kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__,
                                                __LINE__, kj::str(text, ": ", sentenceOf(e))));
        });
  }

  kj::Promise<kj::Own<Listener>> listen(kj::StringPtr address) override {
    if (isUnix(address)) {
      removeStale(address.slice(5));
      auto addr = unixAddress(address.slice(5));
      int fd;
      KJ_SYSCALL(fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
      kj::AutoCloseFd own(fd);
      KJ_SYSCALL(bind(fd, reinterpret_cast<sockaddr*>(&addr), sizeof addr), "cannot listen",
                 address);
      KJ_SYSCALL(chmod(addr.sun_path, 0600));
      KJ_SYSCALL(::listen(fd, SOMAXCONN));
      auto receiver = io_.lowLevelProvider->wrapListenSocketFd(
          kj::mv(own), kj::LowLevelAsyncIoProvider::ALREADY_CLOEXEC |
                           kj::LowLevelAsyncIoProvider::ALREADY_NONBLOCK);
      return kj::Own<Listener>(kj::heap<RealListener>(kj::mv(receiver), kj::str(address), tcp_));
    }
    return listenTcp(network_, tcp_, kj::str(address));
  }

  LocalSockets* localSockets() override { return &local_; }

 private:
  kj::AsyncIoContext& io_;
  kj::Network& network_;
  Resolver resolver_;
  TcpStreams tcp_;
  RealLocalSockets local_;
};

}  // namespace

kj::Own<Network> newRealNetwork(kj::AsyncIoContext& io) {
  return kj::heap<RealNetwork>(io);
}

}  // namespace dfs
