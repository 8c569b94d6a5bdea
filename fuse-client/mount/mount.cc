#include "fuse-client/mount/mount.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "common/host/descriptors.h"
#include "common/host/group_memory.h"
#include "common/host/launch.h"
#include "common/host/mount_answers.h"
#include "common/host/mounts.h"
#include "common/host/own_address.h"
#include "common/net/trust.h"
#include "common/program/config.h"
#include "fuse-client/fuse/pause.h"
#include "fuse-client/mount/cache_trimmer.h"
#include "fuse-client/mount/deputies.h"
#include "fuse-client/mount/mount_pages.h"

#include <errno.h>
#include <kj/debug.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <thread>

namespace dfs {
namespace {

constexpr uint32_t kDrainMs = 5;
constexpr uint64_t kEndMs = 2'000;  // for the end of a session that came to nothing
constexpr uint32_t kWorkersMax = 4;

void raiseReadAhead(const MountLine& m) {
  // Only root may; without it reads come in pieces of 128 KiB and all works.
  std::ofstream file(backingDeviceDirectory(makedev(m.major, m.minor)) + "/read_ahead_kb");
  file << (kReadAheadBytes >> 10);
}

bool maySelinuxBeOn() {
  // Not by /sys/fs/selinux, which containers lack. The kernel registers this type if SELinux is on.
  std::ifstream types("/proc/filesystems");
  for (std::string word; types >> word;) {
    if (word == "selinuxfs") return true;
  }
  return !types.eof();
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

const fuse_lowlevel_ops& tableOf(const MountOptions& options) {
  return options.notifies() ? Notifier::table() : FuseOps::table();
}

NotifyOptions notifyOptionsOf(const MountOptions& options) {
  NotifyOptions notify{options.findsWatches, options.notifyDirectories};
  // People also write them with the mount point, so both readings count.
  for (const auto& directory : options.notifyDirectories) {
    if ((directory + "/").starts_with(options.mountpoint + "/"))
      notify.directories.push_back(directory.substr(options.mountpoint.size()));
  }
  return notify;
}

VfsOptions vfsOptionsOf(const MountOptions& options, std::atomic<uint64_t>* sessionAt) {
  VfsOptions vfs{options.nameservers,
                 hostName(),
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
  vfs.programVersion = versionText();
  return vfs;
}

}  // namespace

Task<void> checkCluster(Env& env, MountOptions options) {
  auto check = vfsOptionsOf(options, nullptr);
  check.what = "dfs remount";
  check.isCommand = true;
  check.subdir.clear();  // it may have been renamed since
  auto vfs = newVfs(env, kj::mv(check));
  co_await vfs->attach();
  co_await vfs->detach();
}

void cleanDeadMount(const std::string& mountpoint) {
  struct stat st {};
  if (int reason = deadBy(mountpoint)) {
    KJ_REQUIRE(reason == ENOTCONN || reason == ECONNABORTED || reason == EIO,
               "the mount point cannot be used", mountpoint.c_str(), strerror(reason));
    // Lazily: that works whoever still stands in it.
    int failure = detachMount(mountpoint, true);
    KJ_REQUIRE(failure == 0, "a dead mount is there and cannot be detached", mountpoint.c_str(),
               strerror(failure));
    KJ_LOG(WARNING, "detached a dead mount that a crash had left", mountpoint.c_str());
  }
  KJ_REQUIRE(stat(mountpoint.c_str(), &st) == 0, "the mount point cannot be used", mountpoint.c_str(), strerror(errno));
  KJ_REQUIRE(S_ISDIR(st.st_mode), "the mount point is not a directory", mountpoint.c_str());
  KJ_REQUIRE(!isDfsMountPoint(mountpoint), "DFS is mounted there already; `dfs umount` ends that",
             mountpoint.c_str());
}

Mount::Mount(kj::AsyncIoContext& io, Env& env, const MountOptions& options,
             kj::AutoCloseFd guardPage)
    : options_(options),
      io_(io),
      env_(env),
      guard_(options.nameservers, kj::mv(guardPage)),
      cacheDirectory_(options.cacheDirectory.empty()
                          ? kj::Own<CacheDirectory>()
                          : kj::heap<CacheDirectory>(options.cacheDirectory, startCacheTrimmer)),
      workers_(std::clamp(std::thread::hardware_concurrency(), 1U, kWorkersMax), "dfs-work"),
      vfs_(newVfs(env, vfsOptions())),
      ops_(*vfs_, env.clock.timer(), callers_),
      channel_(io.unixEventPort, tableOf(options), &ops_, flagsOf(options)) {
  vfs_->setCallers(callers_);
  ops_.countedBy(channel_.requests());
  channel_.paceBy(ops_.pacer());
  ops_.setMaxRead(options.maxRead());
  ops_.setSelinux(maySelinuxBeOn());
  if (options.supervisor < 0) return;
  recovery_ = kj::heap<CrashRecovery>(io.unixEventPort, copyOfDescriptor(options.supervisor),
                                      copyOfDescriptor(options.inheritedJournal));
  vfs_->transfer().recordIn(recovery_->recorder());
  channel_.logIn(recovery_->requests());
}

Mount::~Mount() noexcept(false) {
  endSuccession();
  offering_ = nullptr;
  KJ_IF_MAYBE(note, note_) note->retire(getpid(), saved_);
  // What still waits is answered, and so is all that comes until the invalidator has ended: the kernel
  // may hold it up for one of these. Then the Vfs goes, whose drops the invalidator was to make.
  ending_ = nullptr;
  ops_.stop();
  if (notifier_.get() != nullptr) {
    notifier_->end();
    while (!notifier_->idle()) channel_.drain(kDrainMs);
  }
  if (invalidator_.get() != nullptr) {
    invalidator_->end();
    while (!invalidator_->ended()) channel_.drain(kDrainMs);
  }
  vfs_ = nullptr;
}

VfsOptions Mount::vfsOptions() {
  auto vfs = vfsOptionsOf(options_, guard_.session());
  vfs.localCopies = &localCopies_;
  vfs.workers = &workers_;
  vfs.cacheDisk = cacheDirectory_.get();
  vfs.cacheBytes = options_.cacheBytes;
  return vfs;
}

void Mount::replyOnWorkers() {
  channel_.replyOn(workers_, [this]() { return !invalidator_->idle(); });
  ops_.setReplies(channel_.replies());
}

bool Mount::mountOnLoopDevice() {
  // Release 0.12.0 does not recognize such a mount, and a read-only one has nothing to sync.
  if (geteuid() != 0 || vfs_->isReadOnly() || !isFinalized(vfs_->metadataFormat()) ||
      std::ranges::count(options_.fuseOptions, "auto_unmount") != 0 || !syncNeedsBlockDevice())
    return false;
  auto options = options_;
  options.source = blockSourceName(options_.source);
  if (auto device = LoopDevice::attach(options.source)) {
    options.fuseOptions.insert(options.fuseOptions.end(), {"blkdev", "blksize=4096"});
    channel_.configure(tableOf(options), &ops_, flagsOf(options));
    if (channel_.mountOn(*device, options.mountpoint.c_str())) return true;
  }
  KJ_LOG(INFO, "sync(2) will not reach this mount, because it cannot use a loop device");
  return false;
}

void Mount::mountInKernel() {
  if (!mountOnLoopDevice()) {
    auto flags = flagsOf(options_);
    if (vfs_->isReadOnly() && !options_.readOnly) flags.options.emplace_back("ro");
    channel_.configure(tableOf(options_), &ops_, flags);
    channel_.mount(options_.mountpoint.c_str());
  }
  makeInvalidator();
  channel_.onInit([this]() {
    vfs_->setKernel(*invalidator_);
    armRecovery();
    watchSupervisor();
  });
  replyOnWorkers();
}

void Mount::makeInvalidator() {
  invalidator_ = kj::heap<Invalidator>(channel_.session(), ops_.places(), channel_.features(),
                                       channel_.replies(), env_.clock.timer());
  invalidator_->setRoot(vfs_->root());
  ops_.setProbe(invalidator_->probe());
  ops_.pacer().policy().setKernel(*invalidator_);
  ops_.pacer().exempt([this](int32_t tid) {
    return invalidator_->probe().isOwnThread(tid) ||
           (notifier_.get() != nullptr && notifier_->isOwnThread(tid));
  });
  if (recovers()) ops_.recordIn(recovery_->recorder());
}

void Mount::controlKernel(const MountLine& line) {
  device_ = makedev(line.major, line.minor);
  invalidator_->probe().mounted(line);
  if (options_.notifies()) {
    notifier_ = kj::heap<Notifier>(env_.clock, *vfs_, ops_, *invalidator_, line, channel_.device(),
                                   notifyOptionsOf(options_));
  }
  auto control = openFuseControl(line.major, line.minor);
  KJ_IF_MAYBE(fd, control) {
    ops_.serving().room.setBy(
        [fd = kj::mv(*fd)](uint32_t bound) { tellBackgroundBound(fd, bound); });
  }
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
    controlKernel(*m);
    if (!recovers()) startGuard();
    publishNote();
    offerDeputies();
    startNotifier();
  }
}

void Mount::startNotifier() {
  if (notifier_.get() != nullptr) notifier_->start(recovers() ? recovery_->recorder() : Recorder());
}

void Mount::startGuard() {
  KJ_IF_MAYBE(control, openFuseControl(major(device_), minor(device_))) guard_.watch(*control);
}

MountNote Mount::describe() {
  auto words = options_.words;
  if (options_.readOnly) words.push_back("ro");
  MountNote note{device_,  options_.mountpoint, options_.nameservers,
                 getpid(), options_.subdir,     kj::mv(words)};
  note.keys = keyDirectoryInUse();
  note.top = vfs_->top().value;
  if (recovers()) note.supervisor = getppid();
  note.born = bornAt(getpid());
  ops_.setDescription(toJson(note));
  return note;
}

void Mount::publishNote() {
  writeMountNote(describe());
  note_.emplace(device_, geteuid());
  auto refused = kj::runCatchingExceptions([this]() {
    KJ_REQUIRE(KJ_ASSERT_NONNULL(note_).pid() == getpid(), "the mount has no note");
    acceptRemounts(listenUnix(remountSocket(device_, geteuid()), 0600));
  });
  KJ_IF_MAYBE(e, refused) KJ_LOG(WARNING, "`dfs remount` will not work on this mount", *e);
}

void Mount::armRecovery() {
  if (recovers())
    recovery_->arm(options_, channel_, vfs_->root(), guard_.page(), invalidator_->sources().fd(),
                   libraries_);
}

void Mount::watchSupervisor() {
  if (!recovers()) return;
  hasSupervisor_ = true;
  auto ended = predecessorEnded().then(
      [this]() -> kj::Promise<void> { return recovery_->supervisorEnded(); });
  watchingSupervisor_ =
      ended
          .then([this]() {
            KJ_LOG(WARNING, "the mount's supervisor has ended: it no longer recovers from crashes");
            hasSupervisor_ = false;
            startGuard();
          })
          .eagerlyEvaluate(nullptr);
}

void Mount::endSuccession() {
  remounts_ = nullptr;
  watchingSupervisor_ = nullptr;
  if (recovers()) recovery_->disarm();
}

void Mount::offerDeputies() {
  if (geteuid() != 0) return;
  if (!options_.allowOther) {
    unlink(deputySocket(device_).c_str());  // of an earlier mount
    return;
  }
  offering_ = kj::Promise<void>(startDeputies()).eagerlyEvaluate([](kj::Exception&& e) {
    KJ_LOG(WARNING, "only root can use dfs on this mount", e);
  });
}

Task<void> Mount::startDeputies() {
  if (deputies_.get() == nullptr) {
    // Users reach an open cluster over TCP by themselves. It may be converted while it is mounted.
    if (!options_.nameservers.front().starts_with("unix:")) {
      unlink(deputySocket(device_).c_str());  // of an earlier mount
      auto& trust = *env_.network.trust();
      while (trust.keys() == nullptr) co_await trust.changed();
    }
    deputies_ = kj::heap<Deputies>(device_, vfs_->root().value);
  }
  deputies_->start();
}

void Mount::acceptRemounts(kj::AutoCloseFd socket) {
  remounts_ = kj::heap<RemountListener>(
      io_, kj::mv(socket), [this](std::string program, int requester) -> kj::Promise<void> {
        return remount(kj::mv(program), requester);
      });
}

Task<void> Mount::remount(std::string program, int requester) {
  // Loading it could wait for this very mount.
  KJ_REQUIRE(dfsMountHolding(mountPath(program)) == nullptr,
             "the new program must not be stored on DFS", program);
  KJ_REQUIRE(access(program.c_str(), X_OK) == 0, "the new program cannot be started", program,
             strerror(errno));
  co_await predecessorEnded();
  OutgoingState trial;
  toWire(options_, trial.get().initOptions());
  channel_.save(trial.get().initFuse());
  Pause pause(env_, vfs_->transfer(), ops_, channel_, *invalidator_);
  co_await pause.prepare();
  co_await trial.checkWith(*io_.lowLevelProvider, program,
                           [&](pid_t pid) { pause.watchTrial(pid); });
  co_await pause.run([&]() { replaceProgram(program, requester); });
}

void Mount::replaceProgram(const std::string& program, int requester) {
  KJ_REQUIRE(cacheDirectory_.get() == nullptr || !cacheDirectory_->hangs(),
             "the disk of its cache does not answer", options_.cacheDirectory);
  KJ_LOG(INFO, "remounting", program);
  OutgoingState state;
  auto saved = state.get();
  toWire(options_, saved.initOptions());
  state.pass(options_.embeddedLock);
  vfs_->transfer().save(saved.initClient());
  ops_.save(saved.initFuse());
  channel_.save(saved.getFuse());
  if (notifier_.get() != nullptr) notifier_->save(saved.getFuse().initNotify());
  channel_.saveHeld(saved.getFuse());
  state.pass(saved.getFuse().getDeviceFd());
  saved.setGuardPageFd(state.pass(guard_.page()));
  saved.setListenerFd(state.pass(remounts_->socket()));
  saved.setRequesterFd(state.pass(requester));
  if (hasSupervisor_) saved.setSupervisorFd(state.pass(recovery_->supervisor()));
  KJ_DEFER(offerDeputies());
  if (deputies_.get() != nullptr) {
    deputies_->stop();
    deputies_->save(state);
  }
  state.execute(program, libraries_);
}

void Mount::checkTakeover(schema::MountState::Reader trial) {
  channel_.checkRestore(trial.getFuse());
}

void Mount::restore(schema::MountState::Reader saved) {
  auto fuse = saved.getFuse();
  followsCrash_ = saved.getClient().hasCrash();
  if (followsCrash_) requireConnected(fuse.getDeviceFd());  // its number may be another mount's
  vfs_->transfer().restore(saved.getClient());
  makeInvalidator();
  ops_.restore(fuse);
  channel_.restore(fuse, copyOfDescriptor(fuse.getDeviceFd()), options_.mountpoint.c_str());
  replyOnWorkers();
  vfs_->setKernel(*invalidator_);
  controlKernel(KJ_ASSERT_NONNULL(channel_.line()));
  if (notifier_.get() != nullptr) notifier_->restore(fuse.getNotify());
  armRecovery();
  if (followsCrash_) return;
  note_.emplace(device_, geteuid());
  if (saved.getDeputyListenerFd() >= 0)
    deputies_ = kj::heap<Deputies>(device_, vfs_->root().value, saved);
  acceptRemounts(copyOfDescriptor(saved.getListenerFd()));
}

Task<void> Mount::resume() {
  co_await vfs_->attach();
  if (followsCrash_) {
    publishNote();
    predecessorEnded_ = kj::Promise<void>(recovery_->serveBesideCrashed(channel_, callers_)).fork();
  } else {
    describe();
    channel_.setFilter(nullptr);
  }
  offerDeputies();
  startNotifier();
  watchSupervisor();
}

Task<void> Mount::serve() {
  co_await channel_.run();
}

HttpPages Mount::pages() {
  return pagesOf(ops_);
}

void Mount::unmount() {
  endSuccession();
  channel_.unmount();
}

Task<void> Mount::finish() {
  endSuccession();
  ops_.stop();
  if (notifier_.get() != nullptr) notifier_->end();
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
