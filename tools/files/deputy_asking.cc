// The user's side of deputy.h.

#include "common/host/descriptors.h"
#include "common/host/mount_note.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/files/deputy.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dfs {
namespace {

using Outputs = std::vector<kj::AutoCloseFd>;

kj::AutoCloseFd connectToMount(uint64_t device) {
  auto connection = connectUnix(deputySocket(device));
  if (connection.get() < 0) {
    failCommand(kExitDenied,
                "this needs root here: the mount does not accept user commands, and may be dead");
  }
  return connection;
}

Outputs receiveOutputs(int connection) {
  auto outputs = receiveDescriptors(connection);
  if (outputs.size() != 2) {
    failCommand(kExitUnreachable,
                "the mount runs too many commands, or its log says why it starts none; try again");
  }
  return outputs;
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
  auto columns = static_cast<uint16_t>(options.quiet ? 0 : terminalColumns());
  sendErrand(connection,
             encodeErrand({step, options, kj::mv(operands), mask, zone ? zone : "", columns}));
  relay(outputs);
  uint8_t code = 0;
  if (read(connection, &code, 1) != 1) {
    failCommand(kExitUnreachable, "the command was cut short; the mount may have ended");
  }
  return code;
}

}  // namespace dfs
