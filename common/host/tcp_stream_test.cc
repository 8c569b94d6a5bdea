// Method: frames and RPC over loopback with real threads, plain and under TLS. `tests/run.sh threads` runs this under ThreadSanitizer.

#include "common/host/tcp_stream.h"

#include "common/base/checksum.h"
#include "common/crypto/gnutls_handles.h"
#include "common/crypto/machine_keys.h"
#include "common/crypto/tls.h"
#include "common/net/outgoing_message.h"
#include "common/net/rpc_network.h"
#include "common/net/wire.h"
#include "rpc-schema/storage.capnp.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <future>

namespace dfs {
namespace {

constexpr std::array<size_t, 7> kMixedSizes{1 << 20, 8, 600'001, 20'000, 512 << 10, 100, 300'000};

kj::Array<kj::byte> numberedBytes(size_t size, size_t number) {
  auto bytes = sharedBytes(size);
  memset(bytes.begin(), static_cast<int>(number), size);
  for (size_t at = 0; at < size; at += 1009) bytes[at] = static_cast<kj::byte>(at);
  return bytes;
}

Task<void> sendFrames(capnp::MessageStream& stream, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    OutgoingMessage message(0);
    moveData(message.initRoot<schema::Update>(),
             numberedBytes(kMixedSizes[i % kMixedSizes.size()], i));
    co_await stream.writeMessage(message);
  }
}

Task<void> expectFrames(capnp::MessageStream& stream, size_t count) {
  for (size_t i = 0; i < count; ++i) {
    auto message = co_await stream.readMessage();
    EXPECT_EQ(checksum(message->getRoot<schema::Update>().getData()),
              checksum(numberedBytes(kMixedSizes[i % kMixedSizes.size()], i)));
  }
}

struct LoopbackSockets {
  explicit LoopbackSockets(int sendBufferBytes = 0) {
    kj::AutoCloseFd listener(socket(AF_INET, SOCK_STREAM, 0));
    sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
    auto* generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof address;
    KJ_SYSCALL(bind(listener, generic, size));
    KJ_SYSCALL(listen(listener, 1));
    KJ_SYSCALL(getsockname(listener, generic, &size));
    KJ_SYSCALL(connect(near, generic, size));
    far = kj::AutoCloseFd(accept(listener, nullptr, nullptr));
    for (int on = 1; int fd : {near.get(), far.get()}) {
      KJ_SYSCALL(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on));
      if (sendBufferBytes == 0) continue;
      KJ_SYSCALL(setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &sendBufferBytes, sizeof(int)));
    }
  }
  kj::AutoCloseFd near{socket(AF_INET, SOCK_STREAM, 0)}, far;
};

class BulkTransfers : public testing::TestWithParam<bool> {
 protected:
  static constexpr uint32_t kThreads = 3;
  struct Ends {
    kj::AsyncIoStream &nearBytes, &farBytes;
    kj::Own<capnp::MessageStream> near, far;
  };

  ~BulkTransfers() noexcept override {}

  kj::Own<kj::AsyncIoStream> wrap(kj::AutoCloseFd fd) {
    KJ_SYSCALL(fcntl(fd, F_SETFL, O_NONBLOCK));
    return newTcpStream(io.unixEventPort, pool, kj::mv(fd));
  }

  Ends connected(int sendBufferBytes = 0) {
    LoopbackSockets sockets(sendBufferBytes);
    auto near = wrap(kj::mv(sockets.near)), far = wrap(kj::mv(sockets.far));
    if (GetParam()) {
      auto accepted = tlsHandshake(kj::mv(far), TlsSide::SERVER, identity());
      near = tlsHandshake(kj::mv(near), TlsSide::CLIENT, identity()).wait(scope).stream;
      far = kj::mv(accepted).wait(scope).stream;
    }
    return {*near, *far, newFramedStream(kj::mv(near)), newFramedStream(kj::mv(far))};
  }

  kj::Own<TlsIdentity> identity() {
    return kj::refcounted<TlsIdentity>(keys.privateKey, keys.certificates);
  }

  void exchange(Ends& ends, size_t count) {
    std::array tasks{expectFrames(*ends.near, count), expectFrames(*ends.far, count),
                     sendFrames(*ends.near, count), sendFrames(*ends.far, count)};
    for (auto& task : tasks) kj::mv(task).wait(scope);
  }

  kj::Array<kj::byte> largeFrame() {
    auto ends = connected();
    auto read = ends.farBytes.readAllBytes().eagerlyEvaluate(nullptr);
    sendFrames(*ends.near, 1).wait(scope);
    ends.near->end().wait(scope);
    return read.wait(scope);
  }

  kj::AsyncIoContext io = kj::setupAsyncIo();
  kj::WaitScope& scope = io.waitScope;
  WorkerPool pool{kThreads, "test"};
  MachineKeys keys = issueServerKeys(Authority::create({1, 2}, newSecret()), "server");
};
INSTANTIATE_TEST_SUITE_P(PlainAndTls, BulkTransfers, testing::Bool());

TEST_P(BulkTransfers, FramesOfAllSizesCrossBothWaysInOrder) {
  for (int sendBufferBytes : {0, 100'000}) {
    auto ends = connected(sendBufferBytes);
    exchange(ends, 70);
  }
}

TEST_P(BulkTransfers, OnlyLargeFramesNeedAThread) {
  auto ends = connected();
  std::promise<void> release;
  auto released = release.get_future().share();
  for (uint32_t i = 0; i < kThreads; ++i) pool.start([released]() { released.wait(); });
  for (unsigned size : {8, 128 << 10}) {
    capnp::MallocMessageBuilder message;
    message.initRoot<schema::Update>().initData(size);
    auto written = ends.near->writeMessage(message);
    ends.far->readMessage().wait(scope);
  }
  auto sent = sendFrames(*ends.near, 1);
  kj::byte first = 0;
  EXPECT_FALSE(ends.farBytes.read(&first, 1).poll(scope));
  release.set_value();
  expectFrames(*ends.far, 1).wait(scope);
}

TEST_P(BulkTransfers, StalledPeersHoldNoThreadAndCanBeCutOff) {
  auto frame = largeFrame();
  kj::Vector<Ends> stalled;
  kj::Vector<kj::Promise<void>> waits;
  for (uint32_t i = 0; i < kThreads; ++i) {
    auto& ends = stalled.add(connected(100'000));
    waits.add(sendFrames(*ends.near, SIZE_MAX));
    waits.add(expectFrames(*ends.near, 1));
    ends.farBytes.write(frame.begin(), frame.size() - 1 - i * 400'000).wait(scope);
  }
  auto healthy = connected();
  exchange(healthy, 7);
  for (auto& ends : stalled) {
    ends.nearBytes.shutdownWrite();  // as a revocation does
    ends.nearBytes.abortRead();
  }
  for (auto& wait : waits) EXPECT_THROW(wait.wait(scope), kj::Exception);
}

TEST_P(BulkTransfers, AFrameMayTrickleInButNotBeDamaged) {
  auto frame = largeFrame();
  auto ends = connected();
  auto read = expectFrames(*ends.near, 1);
  for (size_t at = 0, size = 0; at < frame.size(); at += size) {
    size = (frame.size() - at + 3) / 4;
    ends.farBytes.write(frame.begin() + at, size).wait(scope);
    pool.run([]() {}).wait(scope);
  }
  kj::mv(read).wait(scope);
  frame.back() ^= 1;
  auto written = ends.farBytes.write(frame.begin(), frame.size());
  EXPECT_THROW(ends.near->readMessage().wait(scope), kj::Exception);
}

using PlainTransfers = BulkTransfers;

TEST_F(PlainTransfers, BytesAndTheEndThatArriveBetweenTwoReadsAreNotMissed) {
  // Each read is short, and the loop polls while nobody reads.
  LoopbackSockets sockets;
  auto stream = wrap(kj::mv(sockets.near));
  std::array<char, 16> buffer{};
  for (int i = 0; i < 4; ++i) {
    KJ_SYSCALL(write(sockets.far, "abc", 3));
    if (i == 3) {
      KJ_SYSCALL(shutdown(sockets.far, SHUT_WR));
    }
    io.provider->getTimer().afterDelay(kj::MILLISECONDS).wait(scope);
    EXPECT_EQ(stream->tryRead(buffer.data(), 1, buffer.size()).wait(scope), 3U);
  }
  EXPECT_EQ(stream->tryRead(buffer.data(), 1, buffer.size()).wait(scope), 0U);
}

class NumberedStore final : public schema::StorageDaemon::Server {
  kj::Promise<void> write(WriteContext context) override {
    auto update = context.getParams().getUpdate();
    EXPECT_EQ(checksum(update.getData()), checksum(numberedBytes(1 << 20, update.getBlock())));
    return kj::READY_NOW;
  }
  kj::Promise<void> read(ReadContext context) override {
    moveData(context.getResults(), numberedBytes(1 << 20, 0));
    return kj::READY_NOW;
  }
};

TEST_P(BulkTransfers, CallsAndEitherEndMayGoWhileThreadsWork) {
  using capnp::rpc::twoparty::Side;
  for (size_t round = 0; round < 12; ++round) {
    auto ends = connected();
    auto near = newRpcNetwork(kj::mv(ends.near), Side::CLIENT);
    auto far = newRpcNetwork(kj::mv(ends.far), Side::SERVER);
    auto client = kj::heap(capnp::makeRpcClient(*near));
    auto server = kj::heap(capnp::makeRpcServer(*far, kj::heap<NumberedStore>()));
    capnp::MallocMessageBuilder id;
    auto store = client->bootstrap(id.initRoot<capnp::rpc::twoparty::VatId>())
                     .castAs<schema::StorageDaemon>();
    kj::Vector<kj::Promise<void>> reads;
    for (size_t i = 0; i < 6; ++i) {
      auto request = store.writeRequest();
      request.initUpdate().setBlock(i);
      shareData(request.getUpdate(), numberedBytes(1 << 20, i));
      std::ignore = request.send();  // cancelled at once
      reads.add(store.readRequest().send().ignoreResult());
    }
    reads[round % 3].wait(scope);
    bool clientGoes = round % 2 == 0;
    (clientGoes ? client : server) = nullptr;
    (clientGoes ? near : far) = nullptr;
    (clientGoes ? far : near)->onDisconnect().wait(scope);
  }
}

void echoWithKeyUpdates(int fd, TlsIdentity* identity) {
  gnutls_session_t session = nullptr;
  gnutls::check(gnutls_init(&session, GNUTLS_SERVER | GNUTLS_NO_SIGNAL));
  KJ_DEFER(gnutls_deinit(session));
  gnutls::check(gnutls_set_default_priority(session));
  gnutls::check(gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, identity->credentials()));
  gnutls_transport_set_int(session, fd);
  gnutls::check(gnutls_handshake(session));
  std::array<char, 16 << 10> record;
  for (int count = 1;; ++count) {
    if (count % 150 == 0) gnutls::check(gnutls_session_key_update(session, GNUTLS_KU_PEER));
    auto size = gnutls_record_recv(session, record.data(), record.size());
    if (size == GNUTLS_E_AGAIN) continue;
    if (size <= 0 || gnutls_record_send(session, record.data(), size) != size) return;
  }
}

using TlsBulkTransfers = BulkTransfers;

TEST_F(TlsBulkTransfers, KeysMayChangeWithinFrames) {
  LoopbackSockets sockets(100'000);
  auto theirs = identity();
  std::jthread peer(echoWithKeyUpdates, sockets.far.get(), theirs.get());
  auto tls = tlsHandshake(wrap(kj::mv(sockets.near)), TlsSide::CLIENT, identity()).wait(scope);
  auto stream = newFramedStream(kj::mv(tls.stream));
  auto sent = sendFrames(*stream, 35);
  expectFrames(*stream, 35).wait(scope);
}

}  // namespace
}  // namespace dfs
