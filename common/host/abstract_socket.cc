#include "common/host/abstract_socket.h"

#include "common/host/whole_file.h"

#include <kj/debug.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstddef>

namespace dfs {
namespace {

constexpr int kUnixSendBufferBytes = 2 << 20;  // the kernel doubles it
constexpr int kAbstractSocketType = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;

class AbstractAddress {
 public:
  explicit AbstractAddress(const std::string& name)
      : size_(offsetof(sockaddr_un, sun_path) + 1 + name.size()) {
    KJ_REQUIRE(size_ <= sizeof address_, "the name of a socket is too long", name.c_str());
    address_.sun_family = AF_UNIX;
    name.copy(address_.sun_path + 1, name.size());
  }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&address_); }
  socklen_t size() const { return size_; }

 private:
  sockaddr_un address_{};
  socklen_t size_;
};

std::string qualifiedSocketName(int socket, decltype(getsockname)* getName) {
  constexpr size_t kNameOffset = offsetof(sockaddr_un, sun_path);
  sockaddr_un address{};
  socklen_t size = sizeof address;
  if (getName(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0) return "";
  if (size <= kNameOffset || size > sizeof address || address.sun_path[0] != '\0') return "";
  struct stat network {};
  if (stat("/proc/self/ns/net", &network) != 0) return "";
  return std::to_string(network.st_ino) + std::string(address.sun_path, size - kNameOffset);
}

}  // namespace

kj::AutoCloseFd listenAbstract(const std::string& name) {
  AbstractAddress address(name);
  int fd = -1;
  KJ_SYSCALL(fd = socket(AF_UNIX, kAbstractSocketType, 0));
  kj::AutoCloseFd own(fd);
  KJ_SYSCALL(bind(fd, address.get(), address.size()), name.c_str());
  KJ_SYSCALL(listen(fd, SOMAXCONN));
  return own;
}

kj::AutoCloseFd connectAbstract(const std::string& name) {
  AbstractAddress address(name);
  kj::AutoCloseFd own(socket(AF_UNIX, kAbstractSocketType, 0));
  // Given the address family alone, bind() chooses a free name.
  if (own.get() < 0 || bind(own, address.get(), sizeof(sa_family_t)) != 0) return {};
  if (connect(own, address.get(), address.size()) != 0) return {};
  return own;
}

void enlargeSendBuffer(int socket) {
  // Where both are refused, a large frame only takes more steps.
  for (int option : {SO_SNDBUFFORCE, SO_SNDBUF}) {
    if (setsockopt(socket, SOL_SOCKET, option, &kUnixSendBufferBytes, sizeof(int)) == 0) return;
  }
}

std::string globalUserName(uid_t uid) {
  auto boot = readWholeFile("/proc/sys/kernel/random/boot_id");
  auto unmapped = readWholeFile("/proc/sys/kernel/overflowuid");
  auto number = std::to_string(uid) + "\n";
  struct stat users {};
  if (boot.empty() || unmapped.empty() || number == unmapped) return "";
  if (stat("/proc/self/ns/user", &users) != 0) return "";
  return boot + std::to_string(users.st_ino) + "\n" + number;
}

std::string ownSocketName(int socket) {
  return qualifiedSocketName(socket, getsockname);
}

std::string peerSocketName(int socket) {
  return qualifiedSocketName(socket, getpeername);
}

}  // namespace dfs
