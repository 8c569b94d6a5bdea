// After the TLS handshake: the server names its user, in TLS; the client checks that and names its own, in TLS; the server checks that
// and sends one byte outside TLS. Each waits for the other's message, so TLS never reads ahead into the frames. Both messages also name
// the client's socket.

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

std::string userMessage(const std::string& user, const std::string& clientSocket) {
  // No frame begins like this, so a TLS connection that was meant for TCP and relayed here never passes for consent.
  KJ_REQUIRE(!user.empty(), "the user at an end of a local socket is unknown");
  KJ_REQUIRE(!clientSocket.empty(), "the client of a local socket has no name");
  return "DFSL" + sha256(sha256(user) + clientSocket);
}

Task<void> sendUser(kj::AsyncIoStream& tls, std::string user, std::string clientSocket) {
  auto message = userMessage(user, clientSocket);
  co_await tls.write(message.data(), message.size());
}

Task<void> expectUser(kj::AsyncIoStream& tls, std::string user, std::string clientSocket) {
  auto expected = userMessage(user, clientSocket);
  std::string received(expected.size(), '\0');
  co_await tls.read(received.data(), received.size());
  KJ_REQUIRE(received == expected, "the other end of a local socket is not the TLS peer");
}

}  // namespace

Task<kj::Own<kj::AsyncIoStream>> authenticateLocalServer(LocalSockets& sockets,
                                                         kj::Own<kj::AsyncIoStream> socket,
                                                         kj::Own<TlsIdentity> identity,
                                                         MachineId server) {
  auto tls = co_await tlsHandshake(borrowStream(*socket), TlsSide::CLIENT, kj::mv(identity));
  bool isIt = leafOf(tls.peer).value_or(Subject()).key == server;
  KJ_REQUIRE(isIt, "another machine answers on a local socket");
  auto clientSocket = sockets.ownName(*socket);
  co_await expectUser(*tls.stream, sockets.peerUser(*socket), clientSocket);
  co_await sendUser(*tls.stream, sockets.ownUser(), clientSocket);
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
  auto clientSocket = sockets.peerName(*socket);
  co_await sendUser(*tls.stream, sockets.ownUser(), clientSocket);
  co_await expectUser(*tls.stream, sockets.peerUser(*socket), clientSocket);
  tls.stream = nullptr;
  co_await socket->write(&kFramesFollow, 1);
  co_return Trust::Accepted{kj::mv(socket), kj::mv(tls.proof)};
}

}  // namespace dfs
