#include "common/program/http_socket.h"

#include <arpa/inet.h>
#include <kj/debug.h>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>
#include <string>

namespace dfs {
namespace {

kj::AutoCloseFd listenUnix(const std::string& path) {
  sockaddr_un addr{};
  KJ_REQUIRE(path.size() < sizeof addr.sun_path,
             "the path of a Unix socket is too long; use a shorter directory", path);
  addr.sun_family = AF_UNIX;
  memcpy(addr.sun_path, path.c_str(), path.size() + 1);
  int fd;
  KJ_SYSCALL(fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  kj::AutoCloseFd own(fd);
  unlink(
      path.c_str());  // what a crash left; a live owner holds its data directory's lock, not this
  KJ_SYSCALL(bind(own, reinterpret_cast<sockaddr*>(&addr), sizeof addr), "cannot listen for HTTP",
             path);
  KJ_SYSCALL(listen(own, SOMAXCONN));
  return own;
}

kj::AutoCloseFd listenTcp(const std::string& host, const std::string& port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  int rc = getaddrinfo(host.c_str(), port.c_str(), &hints, &found);
  KJ_REQUIRE(rc == 0, "an HTTP address is a numeric host and a port, like 127.0.0.1:7480", host,
             port);
  KJ_DEFER(freeaddrinfo(found));
  int fd;
  KJ_SYSCALL(fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  kj::AutoCloseFd own(fd);
  int one = 1;
  KJ_SYSCALL(setsockopt(own, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one));
  KJ_SYSCALL(bind(own, found->ai_addr, found->ai_addrlen), "cannot listen for HTTP", host, port);
  KJ_SYSCALL(listen(own, SOMAXCONN));
  return own;
}

kj::String portOf(int fd, const std::string& host) {
  sockaddr_storage addr{};
  socklen_t size = sizeof addr;
  KJ_SYSCALL(getsockname(fd, reinterpret_cast<sockaddr*>(&addr), &size));
  uint16_t port = addr.ss_family == AF_INET6 ? reinterpret_cast<sockaddr_in6*>(&addr)->sin6_port
                                             : reinterpret_cast<sockaddr_in*>(&addr)->sin_port;
  return kj::str(host, ":", ntohs(port));
}

}  // namespace

HttpSocket listenForHttp(kj::StringPtr address) {
  std::string text = address.cStr();
  if (text.starts_with("unix:")) return {listenUnix(text.substr(5)), kj::str(address)};
  auto colon = text.rfind(':');
  KJ_REQUIRE(colon != std::string::npos, "an HTTP address needs a port, like 127.0.0.1:7480", text);
  auto host = text.substr(0, colon);
  auto plain =
      host.starts_with("[") && host.ends_with("]") ? host.substr(1, host.size() - 2) : host;
  auto fd = listenTcp(plain, text.substr(colon + 1));
  auto bound = portOf(fd, host);
  return {kj::mv(fd), kj::mv(bound)};
}

}  // namespace dfs
