#include "fuse-client/deputies.h"

#include "common/launch.h"

#include <kj/debug.h>
#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kDeputiesMax = 32;
constexpr int kDeputiesOfUserMax = 8;
constexpr int kReapMs = 1'000;
constexpr int kPauseMs =
    10;  // after each connection: a flood, or a lack of descriptors, takes no core

pid_t spawnWithInput(const char* const* argv, int input) {
  // Not launch(): a fork would make all of the mount's memory copy-on-write.
  posix_spawn_file_actions_t actions;
  KJ_REQUIRE(posix_spawn_file_actions_init(&actions) == 0);
  KJ_DEFER(posix_spawn_file_actions_destroy(&actions));
  KJ_REQUIRE(posix_spawn_file_actions_adddup2(&actions, input, 0) == 0);
  KJ_REQUIRE(posix_spawn_file_actions_addclosefrom_np(&actions, 3) == 0);
  pid_t pid = 0;
  int error = posix_spawn(&pid, argv[0], &actions, nullptr, const_cast<char**>(argv), environ);
  if (error != 0) KJ_FAIL_SYSCALL("posix_spawn", error, argv[0]);
  return pid;
}

}  // namespace

Deputies::Deputies(const MountNote& note, uint64_t rootInode)
    : device_(std::to_string(note.device)),
      rootInode_(std::to_string(rootInode)),
      listener_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
  KJ_REQUIRE(mountNoteAt(note.device) != nullptr, "the mount has no note");
  sockaddr_un address{AF_UNIX, {}};
  deputySocket(note.device).copy(address.sun_path, sizeof address.sun_path - 1);
  unlink(address.sun_path);  // of a mount that was killed
  KJ_SYSCALL(bind(listener_, reinterpret_cast<sockaddr*>(&address), sizeof address));
  KJ_SYSCALL(chmod(address.sun_path, 0666));
  KJ_SYSCALL(listen(listener_, kDeputiesMax));
  thread_ = kj::heap<kj::Thread>([this]() { serve(); });
}

Deputies::~Deputies() noexcept(false) {
  shutdown(listener_, SHUT_RDWR);  // ends serve()
}

void Deputies::serve() {
  for (;;) {
    pollfd event{listener_, POLLIN, 0};
    poll(&event, 1, running_.empty() ? -1 : kReapMs);
    if (event.revents & POLLHUP) return;
    std::erase_if(running_, [](auto& one) { return waitpid(one.first, nullptr, WNOHANG) != 0; });
    kj::AutoCloseFd connection(accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC));
    if (connection.get() >= 0) {
      auto failed = kj::runCatchingExceptions([&]() { admit(connection); });
      KJ_IF_MAYBE(e, failed) KJ_LOG(WARNING, "a user's command cannot be started", *e);
    }
    usleep(kPauseMs * 1000);
  }
}

void Deputies::admit(int connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  KJ_SYSCALL(getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size));
  auto ofUser = std::ranges::count_if(running_, [&](auto& one) { return one.second == peer.uid; });
  if (running_.size() >= kDeputiesMax || ofUser >= kDeputiesOfUserMax) return;
  auto program = programBeside("dfs");
  const char* argv[] = {program.c_str(), "--deputy", device_.c_str(), rootInode_.c_str(), nullptr};
  running_[spawnWithInput(argv, connection)] = peer.uid;
}

}  // namespace dfs
