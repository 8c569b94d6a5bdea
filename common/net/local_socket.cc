// After the TLS handshake: the server names its user, in TLS; the client checks that and names its own, in TLS; the server checks that
// and sends one byte outside TLS. Each waits for the other's message, so TLS never reads ahead into the frames.

#include "common/net/local_socket.h"

#include "common/crypto/secrets.h"
#include "common/crypto/tls.h"

#include <kj/debug.h>

namespace dfs {
namespace {

constexpr kj::byte kFramesFollow = 1;

kj::Own<kj::AsyncIoStream> borrowStream(kj::AsyncIoStream& stream) {
  return {&stream, kj::NullDisposer::instance};
}

std::string userMessage(const std::string& user) {
  // No frame begins like this, so a TLS connection that was meant for TCP and relayed here never passes for consent.
  KJ_REQUIRE(!user.empty(), "the user at an end of a local socket is unknown");
  return "DFSL" + sha256(user);
}

Task<void> sendUser(kj::AsyncIoStream& tls, std::string user) {
  auto message = userMessage(user);
  co_await tls.write(message.data(), message.size());
}

Task<void> expectUser(kj::AsyncIoStream& tls, std::string user) {
  auto expected = userMessage(user);
  std::string received(expected.size(), '\0');
  co_await tls.read(received.data(), received.size());
  KJ_REQUIRE(received == expected, "the other end of a local socket belongs to another user");
}

}  // namespace

Task<kj::Own<kj::AsyncIoStream>> authenticateLocalServer(LocalSockets& sockets,
                                                         kj::Own<kj::AsyncIoStream> socket,
                                                         kj::Own<TlsIdentity> identity,
                                                         MachineId server) {
  auto tls = co_await tlsHandshake(borrowStream(*socket), TlsSide::CLIENT, kj::mv(identity));
  bool isIt = leafOf(tls.peer).value_or(Subject()).key == server;
  KJ_REQUIRE(isIt, "another machine answers on a local socket");
  co_await expectUser(*tls.stream, sockets.peerUser(*socket));
  co_await sendUser(*tls.stream, sockets.ownUser());
  tls.stream = nullptr;
  kj::byte answer = 0;
  co_await socket->read(&answer, 1);
  KJ_REQUIRE(answer == kFramesFollow, "the server has not left TLS");
  co_return kj::mv(socket);
}

Task<Trust::Accepted> authenticateLocalCaller(LocalSockets& sockets, Trust& trust,
                                              kj::Own<kj::AsyncIoStream> socket) {
  auto tls = co_await trust.accept(borrowStream(*socket));
  KJ_REQUIRE(tls.proof.channel == PeerProof::TLS, "a local socket begins with TLS");
  co_await sendUser(*tls.stream, sockets.ownUser());
  co_await expectUser(*tls.stream, sockets.peerUser(*socket));
  tls.stream = nullptr;
  co_await socket->write(&kFramesFollow, 1);
  co_return Trust::Accepted{kj::mv(socket), kj::mv(tls.proof)};
}

}  // namespace dfs
