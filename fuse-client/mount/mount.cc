#include "fuse-client/mount/mount.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "common/host/group_memory.h"
#include "common/host/mount_answers.h"
#include "common/host/mounts.h"
#include "common/net/trust.h"
#include "fuse-client/mount/deputies.h"
#include "fuse-client/mount/mount_pages.h"

#include <errno.h>
#include <kj/debug.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cstring>
#include <fstream>

namespace dfs {
namespace {

constexpr uint32_t kDrainMs = 5;
constexpr uint64_t kEndMs = 2'000;  // for the end of a session that came to nothing

void raiseReadAhead(const MountLine& m) {
  // Only root may; without it reads come in pieces of 128 KiB and all works.
  std::ofstream file("/sys/class/bdi/" + std::to_string(m.major) + ":" + std::to_string(m.minor) +
                     "/read_ahead_kb");
  file << (kReadAheadBytes >> 10);
}

MountFlags flagsOf(const MountOptions& options) {
  MountFlags flags;
  std::string name;  // commas separate options
  for (char c : options.source)
    name += c == ',' || c == '\\' ? std::string("\\") + c : std::string(1, c);
  flags.options = {"fsname=" + name, "subtype=dfs", "default_permissions"};
  // As mount(8) does it for any file system: libfuse would take both away.
  if (geteuid() == 0) flags.options.insert(flags.options.end(), {"suid", "dev"});
  if (options.allowOther) flags.options.push_back("allow_other");
  if (options.readOnly) flags.options.push_back("ro");
  if (options.accessTimes == AccessTimes::NEVER) flags.options.push_back("noatime");
  for (auto& o : options.fuseOptions) flags.options.push_back(o);
  return flags;
}

VfsOptions vfsOptionsOf(const MountOptions& options, std::atomic<uint64_t>* sessionAt) {
  char host[256] = "?";
  gethostname(host, sizeof host - 1);
  VfsOptions vfs{options.nameservers,
                 host,
                 options.mountpoint,
                 options.softTimeoutMs,
                 options.readOnly,
                 options.subdir,
                 options.accessTimes,
                 options.accessTimesOfDirectories,
                 options.directIo,
                 options.names,
                 options.memoryBytes,
                 sessionAt,
                 /*recoversWork=*/true,
                 options.snapName,
                 groupMemoryFor(options.nameservers)};
  vfs.parallelDirectWrites = options.parallelDirectWrites;
  vfs.zone = options.zone;
  return vfs;
}

}  // namespace

void cleanDeadMount(const std::string& mountpoint) {
  struct stat st {};
  if (int reason = deadBy(mountpoint)) {
    if (reason == ENOTCONN || reason == ECONNABORTED || reason == EIO) {
      // Lazily: that works whoever still stands in it.
      int failure = detachMount(mountpoint, true);
      KJ_REQUIRE(failure == 0, "a dead mount is there and cannot be detached", mountpoint.c_str(),
                 strerror(failure));
      KJ_LOG(WARNING, "detached a dead mount that a crash had left", mountpoint.c_str());
    } else {
      KJ_FAIL_REQUIRE("the mount point cannot be used", mountpoint.c_str(), strerror(reason));
    }
  }
  KJ_REQUIRE(stat(mountpoint.c_str(), &st) == 0, "the mount point cannot be used", mountpoint.c_str(), strerror(errno));
  KJ_REQUIRE(S_ISDIR(st.st_mode), "the mount point is not a directory", mountpoint.c_str());
  auto found = mountedAt(mountpoint);
  KJ_IF_MAYBE(m, found) {
    KJ_REQUIRE(m->type != "fuse.dfs", "DFS is mounted there already; `dfs umount` ends that",
               mountpoint.c_str());
  }
}

Mount::Mount(kj::AsyncIoContext& io, Env& env, const MountOptions& options)
    : options_(options),
      env_(env),
      guard_(options.nameservers),
      vfs_(newVfs(env, vfsOptionsOf(options, guard_.session()))),
      ops_(*vfs_, env.clock.timer(), callers_),
      channel_(io.unixEventPort, FuseOps::table(), &ops_, flagsOf(options)) {
  channel_.onInit([this]() { vfs_->setKernel(*invalidator_); });
  vfs_->setCallers(callers_);
  ops_.countedBy(channel_.requests());
}

Mount::~Mount() noexcept(false) {
  offering_ = nullptr;
  KJ_IF_MAYBE(note, note_) {
    removeMountNote(device_, getpid());
    if (saved_) note->confirmSaved();
  }
  // What still waits is answered, and so is all that comes until the invalidator has ended: the kernel
  // may hold it up for one of these. Then the Vfs goes, whose drops the invalidator was to make.
  ending_ = nullptr;
  ops_.stop();
  if (invalidator_.get() != nullptr) {
    invalidator_->end();
    while (!invalidator_->ended()) channel_.drain(kDrainMs);
  }
  vfs_ = nullptr;
}

void Mount::mountInKernel() {
  if (vfs_->isReadOnly() && !options_.readOnly) {
    auto flags = flagsOf(options_);
    flags.options.emplace_back("ro");
    channel_.configure(FuseOps::table(), &ops_, flags);
  }
  invalidator_ = kj::heap<Invalidator>(channel_.session(), ops_.places(), channel_.features(),
                                       env_.clock.timer());
  invalidator_->setRoot(vfs_->root());
  ops_.setProbe(invalidator_->probe());
  channel_.mount(options_.mountpoint.c_str());
}

Task<void> Mount::start() {
  auto attached = withTimeout(env_, options_.attachMsMax, vfs_->attach());
  auto failure = co_await attempt(kj::mv(attached));
  if (failure == nullptr) failure = kj::runCatchingExceptions([this]() { mountInKernel(); });
  KJ_IF_MAYBE(e, failure) {
    // Or this session would count as a client that has fallen silent. If that fails it does.
    auto ended = withTimeout(env_, kEndMs, vfs_->detach());
    (void)co_await attempt(kj::mv(ended));
    kj::throwFatalException(kj::mv(*e));
  }
  auto found = channel_.line();
  KJ_IF_MAYBE(m, found) {
    raiseReadAhead(*m);
    invalidator_->probe().mounted(*m);
    auto control = openFuseControl(m->minor);
    KJ_IF_MAYBE(fd, control) {
      guard_.watch(*fd);
      ops_.serving().room.setBy(
          [fd = kj::mv(*fd)](uint32_t bound) { tellBackgroundBound(fd, bound); });
    }
    device_ = makedev(m->major, m->minor);
    auto words = options_.words;
    if (options_.readOnly) words.push_back("ro");
    MountNote note{device_,  options_.mountpoint, options_.nameservers,
                   getpid(), options_.subdir,     kj::mv(words)};
    note.keys = keyDirectoryInUse();
    note.top = vfs_->top().value;
    writeMountNote(note);
    note_.emplace(device_, geteuid());
    if (geteuid() == 0 && options_.allowOther) {
      offering_ = kj::Promise<void>(offerDeputies(note)).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(WARNING, "only root can use dfs on this mount", e);
      });
    }
  }
}

Task<void> Mount::offerDeputies(MountNote note) {
  // Users reach an open cluster over TCP by themselves. It may be converted while it is mounted.
  if (!note.nameservers.front().starts_with("unix:")) {
    unlink(deputySocket(note.device).c_str());  // of a mount that was killed
    auto& trust = *env_.network.trust();
    while (trust.keys() == nullptr) co_await trust.changed();
  }
  deputies_ = kj::heap<Deputies>(note, vfs_->root().value);
}

Task<void> Mount::serve() {
  co_await channel_.run();
}

HttpPages Mount::pages() {
  return pagesOf(ops_);
}

void Mount::unmount() {
  channel_.unmount();
}

Task<void> Mount::finish() {
  ops_.stop();
  invalidator_->end();
  // If it is still in use, those who use it must hear that it is over, while everything is saved.
  ending_ = channel_.run().eagerlyEvaluate(
      [](kj::Exception&& e) { KJ_LOG(ERROR, "the FUSE channel has failed", e); });
  auto saved = vfs_->detach();
  co_await kj::mv(saved);
  auto err = ops_.takeUnreportedSyncError();
  KJ_REQUIRE(err == Errno::OK, "some files could not be saved", nameOf(err));
  saved_ = true;
}

}  // namespace dfs
