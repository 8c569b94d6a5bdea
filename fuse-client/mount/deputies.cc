#include "fuse-client/mount/deputies.h"

#include "common/host/descriptors.h"
#include "common/host/launch.h"

#include <kj/debug.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <sstream>

namespace dfs {
namespace {

constexpr size_t kDeputiesMax = 128;
constexpr size_t kDeputiesSharedMax = 32;  // beyond these, only a user's first is started
constexpr int kDeputiesOfUserMax = 8;
constexpr int kReapMs = 1'000;
constexpr int kPauseMs = 10;  // between rounds: a lack of descriptors takes no core

}  // namespace

std::string accountOf(uid_t uid, std::istream& subordinateIds) {
  for (std::string line; std::getline(subordinateIds, line);) {
    std::replace(line.begin(), line.end(), ':', ' ');
    std::string owner;
    uint64_t first = 0, count = 0;
    std::istringstream(line) >> owner >> first >> count;
    if (uid >= first && uid - first < count) return owner;
  }
  return std::to_string(uid);
}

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
  KJ_SYSCALL(listen(listener_, SOMAXCONN));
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
    admitWaiting();
    usleep(kPauseMs * 1000);
  }
}

void Deputies::admitWaiting() {
  // The whole queue, or one user's refused connections would keep it full.
  for (int i = 0; i < SOMAXCONN; ++i) {
    kj::AutoCloseFd connection(accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC));
    if (connection.get() < 0) return;
    auto failed = kj::runCatchingExceptions([&]() { admit(connection); });
    KJ_IF_MAYBE(e, failed) KJ_LOG(WARNING, "a user's command cannot be started", *e);
  }
}

void Deputies::admit(int connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  KJ_SYSCALL(getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size));
  std::ifstream subordinateIds("/etc/subuid");
  auto account = accountOf(peer.uid, subordinateIds);
  auto ofUser = std::ranges::count_if(running_, [&](auto& one) { return one.second == account; });
  auto limit = ofUser == 0 ? kDeputiesMax : kDeputiesSharedMax;
  if (running_.size() >= limit || ofUser >= kDeputiesOfUserMax) return;
  auto pid = spawnWithInput({programBeside("dfs"), "--deputy", device_, rootInode_}, connection);
  running_[pid] = account;
}

}  // namespace dfs
