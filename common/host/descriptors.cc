#include "common/host/descriptors.h"

#include <kj/debug.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace dfs {
namespace {

struct DescriptorMessage {
  static constexpr size_t kFdsMax = 128;
  char byte = 0;
  iovec data{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(kFdsMax * sizeof(int))] = {};
  msghdr head{nullptr, 0, &data, 1, control, sizeof control, 0};
};

}  // namespace

kj::AutoCloseFd connectUnix(const std::string& path, int flags) {
  sockaddr_un address{AF_UNIX, {}};
  if (path.size() >= sizeof address.sun_path) return {};
  path.copy(address.sun_path, path.size());
  kj::AutoCloseFd fd(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0));
  if (connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) return {};
  return fd;
}

bool sendDescriptors(int socket, const std::vector<int>& fds) {
  KJ_REQUIRE(fds.size() <= DescriptorMessage::kFdsMax);
  DescriptorMessage message;
  size_t bytes = fds.size() * sizeof(int);
  message.head.msg_controllen = fds.empty() ? 0 : CMSG_SPACE(bytes);
  if (auto header = CMSG_FIRSTHDR(&message.head)) {
    header->cmsg_len = CMSG_LEN(bytes);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(header), fds.data(), bytes);
  }
  return TEMP_FAILURE_RETRY(sendmsg(socket, &message.head, MSG_NOSIGNAL)) == 1;
}

std::vector<kj::AutoCloseFd> receiveDescriptors(int socket) {
  DescriptorMessage message;
  std::vector<kj::AutoCloseFd> fds;
  if (TEMP_FAILURE_RETRY(recvmsg(socket, &message.head, MSG_CMSG_CLOEXEC)) != 1) return fds;
  auto header = CMSG_FIRSTHDR(&message.head);
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return fds;
  for (size_t at = 0; CMSG_LEN(at) < header->cmsg_len; at += sizeof(int)) {
    int fd = -1;
    memcpy(&fd, CMSG_DATA(header) + at, sizeof fd);
    fds.emplace_back(fd);
  }
  return fds;
}

kj::AutoCloseFd listenUnix(const std::string& path, mode_t mode) {
  kj::AutoCloseFd listener(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  sockaddr_un address{AF_UNIX, {}};
  KJ_REQUIRE(path.size() < sizeof address.sun_path, "the path of a socket is too long", path);
  path.copy(address.sun_path, path.size());
  unlink(address.sun_path);
  KJ_SYSCALL(bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address));
  KJ_SYSCALL(chmod(address.sun_path, mode));
  KJ_SYSCALL(listen(listener, SOMAXCONN));
  return listener;
}

uid_t peerUid(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  KJ_SYSCALL(getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size));
  return peer.uid;
}

}  // namespace dfs
