#include "fuse-client/mount/deputies.h"

#include "common/host/descriptors.h"
#include "common/host/launch.h"
#include "common/host/subprocess.h"
#include "fuse-client/vfs/state_transfer.h"

#include <kj/debug.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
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

Deputies::Deputies(uint64_t device, uint64_t rootInode)
    : device_(std::to_string(device)), rootInode_(std::to_string(rootInode)) {
  KJ_REQUIRE(OpenMountNote(device, 0).pid() == getpid(), "the mount has no note");
  listener_ = listenUnix(deputySocket(device), 0666);
}

Deputies::Deputies(uint64_t device, uint64_t rootInode, schema::MountState::Reader saved)
    : device_(std::to_string(device)),
      rootInode_(std::to_string(rootInode)),
      listener_(copyOfDescriptor(saved.getDeputyListenerFd())) {
  for (auto deputy : saved.getDeputies()) running_[deputy.getPid()] = deputy.getAccount().cStr();
}

void Deputies::save(OutgoingState& to) const {
  to.get().setDeputyListenerFd(to.pass(listener_));
  fillList(to.get().initDeputies(running_.size()), running_, [](auto saved, auto& entry) {
    saved.setPid(entry.first);
    saved.setAccount(entry.second.c_str());
  });
}

void Deputies::start() {
  int event = -1;
  KJ_SYSCALL(event = eventfd(0, EFD_CLOEXEC));
  stopping_ = kj::AutoCloseFd(event);
  thread_ = kj::heap<kj::Thread>([this]() { serve(); });
}

void Deputies::stop() {
  eventfd_write(stopping_, 1);
  thread_ = nullptr;
  stopping_ = nullptr;
}

void Deputies::serve() {
  for (;;) {
    pollfd events[] = {{stopping_, POLLIN, 0}, {listener_, POLLIN, 0}};
    poll(events, 2, running_.empty() ? -1 : kReapMs);
    if (events[0].revents != 0) return;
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
  std::ifstream subordinateIds("/etc/subuid");
  auto account = accountOf(peerUid(connection), subordinateIds);
  auto ofUser = std::ranges::count_if(running_, [&](auto& one) { return one.second == account; });
  auto limit = ofUser == 0 ? kDeputiesMax : kDeputiesSharedMax;
  if (running_.size() >= limit || ofUser >= kDeputiesOfUserMax) return;
  auto pid = spawn({programBeside("dfs"), "--deputy", device_, rootInode_}, {.input = connection});
  running_[pid] = account;
}

}  // namespace dfs
