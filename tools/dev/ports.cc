#include "tools/dev/ports.h"

#include <netinet/in.h>
#include <sys/socket.h>

namespace dfs {
namespace {

kj::AutoCloseFd newSocket() {
  return kj::AutoCloseFd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
}

// Sockets with this option, which the daemons set, may share a port until one of them listens.
void allowSharing(int fd) {
  int one = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
}

bool bindToLoopback(int fd, uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

}  // namespace

bool canListenOn(uint16_t port) {
  auto fd = newSocket();
  allowSharing(fd);
  return bindToLoopback(fd, port);
}

kj::AutoCloseFd reservePort(uint16_t port) {
  auto fd = newSocket();
  if (!bindToLoopback(fd, port)) return nullptr;
  allowSharing(fd);
  return fd;
}

}  // namespace dfs
