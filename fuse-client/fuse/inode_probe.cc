#include "fuse-client/fuse/inode_probe.h"

#include "fuse-client/fuse/ops.h"
#include "fuse-client/fuse/own_root.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

// Opening needs the root directory's attributes, and by name its lock, whose holder may be waiting
// for the request on whose behalf the file is opened.
constexpr auto kProbeOpenTimeout = 3 * kj::SECONDS;

Attr attrOfStatx(const struct statx& st) {
  auto time = [](const statx_timestamp& t) { return Time{t.tv_sec, t.tv_nsec}; };
  return {.ino = InodeId(st.stx_ino),
          .kind = schema::Kind::FILE,
          .mode = st.stx_mode,
          .uid = st.stx_uid,
          .gid = st.stx_gid,
          .nlink = st.stx_nlink,
          .allocated = st.stx_blocks * 512,
          .atime = time(st.stx_atime),
          .mtime = time(st.stx_mtime),
          .ctime = time(st.stx_ctime)};
}

kj::AutoCloseFd openByHandle(int root, InodeId ino) {
  struct {
    uint32_t bytes;
    int32_t type;
    uint32_t nodeHigh, nodeLow, generation;
  } handle{12, 0x81, static_cast<uint32_t>(ino.value >> 32), static_cast<uint32_t>(ino.value), 0};
  kj::AutoCloseFd directory(openat(root, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return kj::AutoCloseFd(
      open_by_handle_at(directory, reinterpret_cast<file_handle*>(&handle), O_PATH | O_CLOEXEC));
}

}  // namespace

struct InodeProbe::Progress {
  // Of a job, as its thread reports it.
  std::atomic<int32_t> tid = 0;
  std::atomic<bool> wantsAlias = false;
  std::atomic<bool> isDone = false;
};

struct InodeProbe::Job : kj::Refcounted {
  explicit Job(InodeId its) : ino(its) {}
  const InodeId ino;
  std::shared_ptr<Progress> progress = std::make_shared<Progress>();
  kj::Promise<void> aliasReply = nullptr;
  std::optional<Attr> offer;
  kj::Own<kj::PromiseFulfiller<void>> locked;
  kj::Own<Request> lock;  // the SETATTR, which is refused when this goes
};

struct InodeProbe::Inode : kj::Refcounted {
  Inode(InodeProbe& owner, InodeId its) : probe(owner), ino(its) { probe.inodes_[ino] = this; }
  ~Inode() noexcept(false) override {
    probe.inodes_.erase(ino);
    // The last reference to an inode or a detached mount may wait for requests.
    (void)probe.threads_.run([last = kj::mv(fd)](bool) mutable { last.reset(); });
  }
  InodeProbe& probe;
  const InodeId ino;
  std::shared_ptr<kj::AutoCloseFd> fd = makeHolderOfMount<kj::AutoCloseFd>();
  kj::ForkedPromise<bool> opened = nullptr;
};

InodeProbe::InodeProbe(fuse_session* session, KernelCaches& kernel, kj::Timer& timer)
    : session_(session), kernel_(kernel), timer_(timer) {}

InodeProbe::~InodeProbe() noexcept(false) = default;

void InodeProbe::end() {
  mount_.reset();
  threads_.end();
  for (auto& job : jobs_) {
    job->aliasReply = nullptr;
    job->lock = nullptr;
  }
}

kj::Promise<void> InodeProbe::start(kj::Own<Job> job, kj::Function<void(Progress&)> call) {
  auto progress = job->progress;
  jobs_.push_back(kj::mv(job));
  return threads_.run([progress, call = kj::mv(call)](bool) mutable {
    progress->tid = gettid();
    call(*progress);
    progress->isDone = true;
  });
}

Task<kj::Own<InodeProbe::Inode>> InodeProbe::open(InodeId ino) {
  if (!mount_) co_return kj::Own<Inode>();
  auto shared = inodes_.find(ino);
  bool isNew = shared == inodes_.end();
  auto inode = isNew ? kj::refcounted<Inode>(*this, ino) : kj::addRef(*shared->second);
  if (isNew) {
    auto call = [mount = *mount_, device = fuse_session_fd(session_), ino,
                 result = inode->fd](Progress& progress) {
      auto root = openMountPoint(mount);
      if (root == nullptr) root = openPrivateMount(mount, device);
      auto fd = geteuid() == 0 ? openByHandle(root, ino) : kj::AutoCloseFd();
      if (fd == nullptr) {
        // Longer than any real name, so that no user can take it.
        auto alias = std::string(kNameBytesMax, '.') + std::to_string(ino.value);
        progress.wantsAlias = true;
        fd = kj::AutoCloseFd(openat(root, alias.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
        progress.wantsAlias = false;
        // The second lookup fails, which removes the dentry: it would keep a deleted file alive.
        (void)faccessat(root, alias.c_str(), F_OK, 0);
      }
      auto st = cachedStat(fd);
      if (isOnMount(st, mount) && st->stx_ino == ino.value) *result = kj::mv(fd);
    };
    inode->opened =
        start(kj::refcounted<Job>(ino), kj::mv(call))
            .then([&fd = *inode->fd]() { return fd != nullptr; })
            .exclusiveJoin(timer_.afterDelay(kProbeOpenTimeout).then([]() { return false; }))
            .fork();
  }
  bool isOpen = co_await inode->opened.addBranch();
  if (isOpen) co_return kj::mv(inode);
  KJ_LOG(INFO, "the mount could not open its own file to check the kernel's size", ino);
  co_return kj::Own<Inode>();
}

Task<std::optional<uint64_t>> InodeProbe::cachedSize(InodeId ino) {
  std::optional<uint64_t> size;
  auto inode = co_await open(ino);
  if (inode.get() == nullptr) co_return kj::mv(size);
  if (auto st = cachedStat(*inode->fd)) size = st->stx_size;
  co_return kj::mv(size);
}

Task<bool> InodeProbe::offerAttributes(InodeId ino, uint64_t size, kj::Maybe<Attr> others) {
  auto job = kj::refcounted<Job>(ino);
  offers_.insert(job.get());
  KJ_DEFER(offers_.erase(job.get()));
  auto inode = co_await open(ino);
  auto cached = inode.get() == nullptr ? std::nullopt : cachedStat(*inode->fd);
  if (!cached) co_return false;
  job->offer = attrOfStatx(*cached);
  KJ_IF_MAYBE(attr, others) job->offer = *attr;
  job->offer->size = size;
  auto returned = start(kj::addRef(*job), [fd = inode->fd](Progress&) {
    struct statx st {};
    (void)statx(*fd, "", AT_EMPTY_PATH | AT_STATX_FORCE_SYNC, STATX_SIZE, &st);
  });
  co_await kj::mv(returned);
  cached = cachedStat(*inode->fd);
  co_return cached && cached->stx_mode == modeOf(*job->offer) &&
      attrOfStatx(*cached).ctime == job->offer->ctime;
}

void InodeProbe::withdrawOffers(InodeId ino) {
  std::erase_if(offers_, [ino](Job* job) { return job->ino == ino; });
}

Task<kj::Own<InodeHold>> InodeProbe::lockInode(InodeId ino) {
  auto inode = co_await open(ino);
  if (inode.get() == nullptr) co_return kj::Own<InodeHold>();
  auto job = kj::refcounted<Job>(ino);
  auto locked = kj::newPromiseAndFulfiller<void>();
  job->locked = kj::mv(locked.fulfiller);
  auto hold = kj::heap(kj::defer([job = kj::addRef(*job)]() mutable { job->lock = nullptr; }));
  auto returned = start(kj::addRef(*job), [fd = inode->fd](Progress&) {
    (void)!fchownat(*fd, "", -1, -1, AT_EMPTY_PATH);
  });
  co_await locked.promise.exclusiveJoin(kj::mv(returned));
  if (job->lock.get() == nullptr) co_return kj::Own<InodeHold>();
  co_return kj::heap<InodeHold>().attach(kj::mv(hold), kj::mv(inode));
}

// --- the requests that these calls cause ---

InodeProbe::Job* InodeProbe::jobOf(int32_t tid) {
  std::erase_if(jobs_, [](auto& job) { return job->progress->isDone.load(); });
  for (auto& job : jobs_) {
    if (mount_ && tid != 0 && job->progress->tid == tid) return job.get();
  }
  return nullptr;
}

bool InodeProbe::lookup(fuse_req_t req) {
  auto* job = jobOf(req);
  if (job == nullptr) return false;
  if (job->progress->wantsAlias) {
    job->aliasReply = answerAlias(kj::heap<Request>(req), job->ino);
  } else {
    Request(req).error(Errno::NO_ENT);
  }
  return true;
}

Task<void> InodeProbe::answerAlias(kj::Own<Request> request, InodeId ino) {
  // After this the kernel discards the reply's attributes.
  auto ending = kernel_.endTimeout(ino);
  bool isKnown = true;
  KJ_IF_MAYBE(ended, ending) isKnown = co_await kj::mv(*ended);
  if (!isKnown) {
    request->error(Errno::NO_ENT);
  } else if (request->entry(toEntry({.ino = ino, .kind = schema::Kind::FILE}))) {
    setAliasCount(ino.value, aliasCount_[ino.value] + 1);
  }
}

bool InodeProbe::getattr(fuse_req_t req, fuse_ino_t node) {
  auto* job = jobOf(req);
  if (job == nullptr || !job->offer || node != job->ino.value) return false;
  Request request(req);  // fails unless it is answered
  if (offers_.contains(job)) request.attr(toStat(*job->offer));
  return true;
}

bool InodeProbe::setattr(fuse_req_t req) {
  auto* job = jobOf(req);
  if (job == nullptr) return false;
  auto request = kj::heap<Request>(req);
  if (job->locked.get() != nullptr && job->locked->isWaiting()) {
    job->lock = kj::mv(request);
    job->locked->fulfill();
  }
  return true;
}

bool InodeProbe::getxattr(fuse_req_t req, fuse_ino_t node) {
  // chown(2) would remove the file's capabilities if it found any.
  auto* job = jobOf(req);
  if (job == nullptr || node != job->ino.value) return false;
  Request(req).error(Errno::NO_DATA);
  return true;
}

uint64_t InodeProbe::forget(fuse_ino_t node, uint64_t lookups) {
  auto found = aliasCount_.find(node);
  if (found == aliasCount_.end()) return lookups;
  auto own = std::min(found->second, lookups);
  setAliasCount(node, found->second - own);
  return lookups - own;
}

void InodeProbe::setAliasCount(fuse_ino_t node, uint64_t count) {
  if (count == 0) {
    aliasCount_.erase(node);
    recorder_.erase(RecordKind::PROBE_LOOKUPS, node);
    return;
  }
  aliasCount_[node] = count;
  recorder_.put<schema::FuseState::Lookups>(RecordKind::PROBE_LOOKUPS, node, [&](auto to) {
    to.setNode(node);
    to.setCount(count);
  });
}

void InodeProbe::save(schema::FuseState::Builder to) const {
  fillList(to.initProbeLookups(aliasCount_.size()), aliasCount_, [](auto saved, auto& entry) {
    saved.setNode(entry.first);
    saved.setCount(entry.second);
  });
}

void InodeProbe::restore(schema::FuseState::Reader from) {
  for (auto saved : from.getProbeLookups()) setAliasCount(saved.getNode(), saved.getCount());
}

}  // namespace dfs
