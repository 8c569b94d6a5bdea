// Method: a framed stream on each real transport. The test is its peer, and builds and checks the frames byte by byte as wire.h describes them.

#include "common/base/checksum.h"
#include "common/crypto/machine_keys.h"
#include "common/crypto/secrets.h"
#include "common/crypto/tls.h"
#include "common/net/wire.h"

#include <gtest/gtest.h>
#include <kj/async-io.h>

#include <cstring>
#include <string>

namespace dfs {
namespace {

enum class Transport { TCP, UNIX_SOCKET, TLS };

struct RawFrame {
  // A message of one word.
  static RawFrame summed(const char* padding) {
    RawFrame frame;
    memcpy(frame.padding, padding, sizeof frame.padding);
    auto all = kj::arrayPtr(&frame, 1).asBytes();
    frame.sum =
        checksum(all.slice(32, 40), checksum(all.slice(24, 32), checksum(all.slice(0, 16))));
    return frame;
  }
  static RawFrame ofOlderProgram() { return summed("\0\0\0\0"); }
  static RawFrame offering() { return summed("NSUM"); }
  static RawFrame unsummed() { return {.flags = 1, .padding = {'N', 'S', 'U', 'M'}}; }
  bool operator==(const RawFrame&) const = default;

  char magic[4] = {'D', 'F', 'S', '1'};
  uint16_t protocol = 1, segments = 1;
  uint32_t bytes = 16, flags = 0;
  uint64_t sum = 0;
  uint32_t words = 1;
  char padding[4] = {};
  uint64_t contents = 0x0123456789abcdef;
};

struct RawPeer {
  explicit RawPeer(Transport transport) {
    auto pipe = transport == Transport::UNIX_SOCKET ? io.provider->newTwoWayPipe() : overTcp();
    if (transport == Transport::TLS) {
      auto keys = issueServerKeys(Authority::create({1, 2}, newSecret()), "server");
      auto identity = kj::refcounted<TlsIdentity>(keys.privateKey, keys.certificates);
      auto accepted = tlsHandshake(kj::mv(pipe.ends[0]), TlsSide::SERVER, kj::addRef(*identity));
      auto dialed = tlsHandshake(kj::mv(pipe.ends[1]), TlsSide::CLIENT, kj::addRef(*identity));
      pipe.ends[1] = kj::mv(dialed).wait(io.waitScope).stream;
      pipe.ends[0] = kj::mv(accepted).wait(io.waitScope).stream;
    }
    framed = newFramedStream(kj::mv(pipe.ends[0]));
    raw = kj::mv(pipe.ends[1]);
  }

  kj::TwoWayPipe overTcp() {
    auto& network = io.provider->getNetwork();
    auto listener = network.parseAddress("127.0.0.1", 0).wait(io.waitScope)->listen();
    auto address = network.parseAddress("127.0.0.1", listener->getPort()).wait(io.waitScope);
    auto dialed = address->connect().wait(io.waitScope);
    return {{listener->accept().wait(io.waitScope), kj::mv(dialed)}};
  }

  bool isAccepted(RawFrame frame) {
    raw->write(&frame, sizeof frame).wait(io.waitScope);
    auto failure = kj::runCatchingExceptions([&]() {
      auto message = framed->readMessage().wait(io.waitScope);
      EXPECT_TRUE(message->getSegment(0).asBytes() == kj::arrayPtr(&frame.contents, 1).asBytes());
    });
    return failure == nullptr;
  }

  RawFrame nextWritten() {
    RawFrame frame;
    kj::ArrayPtr<const capnp::word> segment(reinterpret_cast<capnp::word*>(&frame.contents), 1);
    framed->writeMessage(kj::arrayPtr(&segment, 1)).wait(io.waitScope);
    frame.contents = 0;
    raw->read(&frame, sizeof frame).wait(io.waitScope);
    return frame;
  }

  kj::AsyncIoContext io = kj::setupAsyncIo();
  kj::Own<capnp::MessageStream> framed;
  kj::Own<kj::AsyncIoStream> raw;
};

TEST(FrameSums, K1AProtectedTransportOmitsThemOnceThePeerHasOffered) {
  for (auto transport : {Transport::UNIX_SOCKET, Transport::TLS}) {
    RawPeer peer(transport);
    EXPECT_EQ(peer.nextWritten(), RawFrame::offering());
    EXPECT_TRUE(peer.isAccepted(RawFrame::unsummed()));
    EXPECT_EQ(peer.nextWritten(), RawFrame::unsummed());
    EXPECT_TRUE(peer.isAccepted(RawFrame::offering()));
  }
}

TEST(FrameSums, K1AnOlderPeerKeepsGettingThemAndItsOwnAreChecked) {
  for (auto transport : {Transport::UNIX_SOCKET, Transport::TLS}) {
    RawPeer peer(transport);
    auto frame = RawFrame::ofOlderProgram();
    EXPECT_TRUE(peer.isAccepted(frame));
    EXPECT_EQ(peer.nextWritten(), RawFrame::offering());
    frame.contents ^= 1;
    EXPECT_FALSE(peer.isAccepted(frame));
  }
}

TEST(FrameSums, K1PlainTcpNeitherOmitsThemNorAcceptsThat) {
  RawPeer peer(Transport::TCP);
  EXPECT_TRUE(peer.isAccepted(RawFrame::offering()));
  EXPECT_EQ(peer.nextWritten(), RawFrame::ofOlderProgram());
  EXPECT_FALSE(peer.isAccepted(RawFrame::unsummed()));
}

TEST(FrameSums, K1BoundsAndFlagsAreCheckedWithoutThem) {
  for (auto frame : {RawFrame{.flags = 1, .words = 2}, RawFrame{.flags = 1, .words = 0},
                     RawFrame{.flags = 1, .sum = 1}, RawFrame{.flags = 2}, RawFrame{.flags = 3}}) {
    EXPECT_FALSE(RawPeer(Transport::UNIX_SOCKET).isAccepted(frame));
  }
}

}  // namespace
}  // namespace dfs
