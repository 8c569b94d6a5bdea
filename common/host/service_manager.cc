#include "common/host/service_manager.h"

#include <kj/debug.h>
#include <kj/io.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cstdlib>
#include <cstring>

namespace dfs {

bool hasServiceManager() {
  const char* path = getenv("NOTIFY_SOCKET");
  return path != nullptr && *path != 0;
}

void notifyStarted(const std::string& status) {
  const char* path = getenv("NOTIFY_SOCKET");
  if (path == nullptr || *path == 0) return;
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  auto pathBytes = std::string(path).copy(to.sun_path, sizeof to.sun_path);
  if (*path == '@') to.sun_path[0] = 0;  // an abstract socket
  auto message = "READY=1\nSTATUS=" + status;
  kj::AutoCloseFd fd(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (sendto(fd, message.data(), message.size(), MSG_NOSIGNAL, reinterpret_cast<sockaddr*>(&to),
             offsetof(sockaddr_un, sun_path) + pathBytes) < 0) {
    KJ_LOG(WARNING, "cannot notify the service manager", path, strerror(errno));
  }
}

}  // namespace dfs
