// The user's side of deputy.h.

#include "common/config.h"
#include "common/mount_note.h"
#include "tools/dev/command_failure.h"
#include "tools/files/deputy.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cstring>

namespace dfs {
namespace {

using Outputs = std::array<kj::AutoCloseFd, 2>;

kj::AutoCloseFd connectToMount(uint64_t device) {
  kj::AutoCloseFd connection(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un address{AF_UNIX, {}};
  deputySocket(device).copy(address.sun_path, sizeof address.sun_path - 1);
  if (connect(connection, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    failCommand(kExitDenied,
                "this needs root here: the mount takes no commands of users; it may be dead, or of "
                "an older version");
  }
  return connection;
}

Outputs receiveOutputs(int connection) {
  int fds[2];
  char byte;
  iovec data{&byte, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof fds)] = {};
  msghdr message{nullptr, 0, &data, 1, control, sizeof control, 0};
  auto header = recvmsg(connection, &message, 0) == 1 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (header == nullptr || header->cmsg_len != CMSG_LEN(sizeof fds)) {
    failCommand(kExitUnreachable,
                "the mount runs too many commands, or its log says why it starts none; try again");
  }
  memcpy(fds, CMSG_DATA(header), sizeof fds);
  return {kj::AutoCloseFd(fds[0]), kj::AutoCloseFd(fds[1])};
}

void sendErrand(int connection, std::string_view bytes) {
  while (!bytes.empty()) {
    auto sent = send(connection, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0) break;  // the deputy has refused, and says why
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  shutdown(connection, SHUT_WR);
}

void relay(const Outputs& outputs) {
  signal(SIGPIPE, SIG_DFL);
  pollfd pipes[] = {{outputs[0], POLLIN, 0}, {outputs[1], POLLIN, 0}};
  while (pipes[0].fd >= 0 || pipes[1].fd >= 0) {
    KJ_SYSCALL(poll(pipes, 2, -1));
    for (int i : {0, 1}) {
      if (pipes[i].revents == 0) continue;
      char buffer[1 << 16];
      ssize_t size;
      KJ_SYSCALL(size = read(pipes[i].fd, buffer, sizeof buffer));
      if (size == 0) pipes[i].fd = -1;
      kj::FdOutputStream(STDOUT_FILENO + i).write(buffer, static_cast<size_t>(size));
    }
  }
}

}  // namespace

int askDeputy(uint64_t device, FileStep step, const FileOptions& options,
              std::vector<Operand> operands) {
  auto mask = umask(0);
  umask(mask);
  const char* zone = getenv("TZ");
  auto connection = connectToMount(device);
  auto outputs = receiveOutputs(connection);
  sendErrand(connection, encodeErrand({step, options, kj::mv(operands), mask, zone ? zone : ""}));
  relay(outputs);
  uint8_t code = 0;
  if (read(connection, &code, 1) != 1) {
    failCommand(kExitUnreachable, "the command was cut short; the mount may have ended");
  }
  return code;
}

}  // namespace dfs
