#include "fuse-client/fuse/notify/echo_thread.h"

#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/own_root.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <span>

namespace dfs {

class EchoThread::Walker {
  // All but `tid` is the thread's alone.
 public:
  Walker(MountLine mount, int device) : mount_(kj::mv(mount)), device_(device) {}

  int perform(const EchoCall& call) {
    if (root_ == nullptr) root_ = openPrivateMount(mount_, device_);
    if (root_ == nullptr) root_ = openMountPoint(mount_);
    if (root_ == nullptr) return ENODEV;
    using Kind = EchoCall::Kind;
    bool isOnName = call.kind == Kind::CREATE || call.kind == Kind::REMOVE ||
                    call.kind == Kind::MOVE || call.kind == Kind::EXCHANGE;
    // A directory that stays open would not be reported as removed.
    if (isOnName && call.isDirectory && call.path.back().isReal()) directories_.clear();
    int failure = isOnName ? changeName(call) : useInode(call);
    if (directories_.size() > kOpenDirectoriesMax) directories_.clear();
    return failure;
  }

  void close() {
    directories_.clear();
    root_ = nullptr;
  }

  std::atomic<int32_t> tid = 0;

 private:
  static constexpr size_t kOpenDirectoriesMax = 32;

  kj::AutoCloseFd openIn(int directory, const std::string& name, mode_t type = 0) const {
    kj::AutoCloseFd file(openat(directory, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (file == nullptr) return {};
    auto st = cachedStat(file);
    if (isOnMount(st, mount_) && (type == 0 || (st->stx_mode & S_IFMT) == type)) return file;
    file = nullptr;
    errno = EXDEV;
    return {};
  }

  int parentOf(const EchoPath& path) {  // -1 and errno
    std::span<const EchoEntry> way(path.data(), path.size() - 1);
    if (way.empty()) return root_;
    if (auto open = directories_.find(way.back().node); open != directories_.end())
      return open->second;
    kj::AutoCloseFd at;
    for (const auto& step : way) {
      auto next = openIn(at == nullptr ? root_ : at, step.name, S_IFDIR);
      if (next == nullptr) return -1;
      at = kj::mv(next);
    }
    return directories_[way.back().node] = kj::mv(at);
  }

  int changeName(const EchoCall& call) {
    int parent = parentOf(call.path);
    int other = parent < 0 || call.target.empty() ? parent : parentOf(call.target);
    if (other < 0) return errno;
    const char* name = call.path.back().name.c_str();
    int rc = 0;
    if (call.kind == EchoCall::Kind::CREATE) {
      rc = call.isDirectory ? mkdirat(parent, name, 0) : mknodat(parent, name, S_IFREG, 0);
    } else if (call.kind == EchoCall::Kind::REMOVE) {
      rc = unlinkat(parent, name, call.isDirectory ? AT_REMOVEDIR : 0);
    } else {
      rc = renameat2(parent, name, other, call.target.back().name.c_str(),
                     call.kind == EchoCall::Kind::EXCHANGE ? RENAME_EXCHANGE : 0);
    }
    return rc == 0 ? 0 : errno;
  }

  int useInode(const EchoCall& call) {
    using Kind = EchoCall::Kind;
    kj::AutoCloseFd opened;
    if (!call.path.empty()) {
      int parent = parentOf(call.path);
      if (parent >= 0)
        opened =
            openIn(parent, call.path.back().name, call.kind == Kind::OPEN_AND_CLOSE ? S_IFREG : 0);
      if (opened == nullptr) return errno;
    }
    int fd = call.path.empty() ? root_ : opened;
    if (call.kind == Kind::LOOK) return 0;
    if (call.kind == Kind::OPEN_AND_CLOSE) {
      auto self = "/proc/self/fd/" + std::to_string(fd);
      kj::AutoCloseFd file(open(self.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC));
      return file == nullptr ? errno : (::close(file.release()), 0);
    }
    const timespec times[] = {{0, call.kind == Kind::SET_MTIME ? UTIME_OMIT : UTIME_NOW},
                              {0, call.kind == Kind::SET_ATIME ? UTIME_OMIT : UTIME_NOW}};
    return utimensat(fd, "", times, AT_EMPTY_PATH) == 0 ? 0 : errno;
  }

  const MountLine mount_;
  const int device_;
  kj::AutoCloseFd root_;
  std::map<uint64_t, kj::AutoCloseFd> directories_;  // by node
};

EchoThread::EchoThread(MountLine mount, int device)
    : device_(device), walker_(makeHolderOfMount<Walker>(kj::mv(mount), device)) {}

EchoThread::~EchoThread() noexcept(false) = default;

template <typename Work> auto EchoThread::start(Work work) {
  auto result = std::make_shared<int>(EINTR);
  auto done = threads_.run(0, [walker = walker_, result, work = kj::mv(work)](bool) {
    walker->tid = gettid();
    *result = work(*walker);
    walker->tid = 0;
  });
  return done.then([result]() { return *result; });
}

kj::Promise<int> EchoThread::run(EchoCall call) {
  isOpen_ = true;
  return start([call = kj::mv(call)](Walker& walker) { return walker.perform(call); });
}

kj::Promise<bool> EchoThread::prune(uint64_t node) {
  return start([device = device_, node](Walker&) { return pruneInode(device, node); })
      .then([](int rc) { return rc == 0; });
}

kj::Promise<void> EchoThread::close() {
  if (!std::exchange(isOpen_, false)) return kj::READY_NOW;
  return start([](Walker& walker) {
           walker.close();
           return 0;
         })
      .ignoreResult();
}

bool EchoThread::isOwnThread(int32_t tid) const {
  return tid != 0 && walker_->tid == tid;
}

}  // namespace dfs
