#include "fuse-client/fuse/channel.h"

#include "common/base/limits.h"
#include "common/base/shared_bytes.h"
#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/request_pacer.h"

#define FUSE_USE_VERSION 314
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <poll.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace dfs {
namespace {

constexpr uint32_t kRequestsPerTurn = 16;  // then the loop's other work has its turn
constexpr size_t kRequestBytesMax = JournalMemory::kExtentBytes;

// Set while libfuse answers INIT: what it does not know of and is said in its name. HANDLE_KILLPRIV_V2: whoever writes to a file
// loses set-id bits and capabilities by our work, and the kernel need not ask for security.capability before each write(2), but only
// after it was told attributes. PARALLEL_DIROPS: libfuse 3.14 knows it and does not pass it on; without it a LOOKUP that waits makes
// all others in that directory hang, where no signal reaches them. Afterwards it has all flags of the reply.
thread_local uint64_t initFlags = 0;
constexpr uint64_t kHasExpireOnly = uint64_t(1) << 35;
constexpr uint64_t kDirectIoAllowMmap = uint64_t(1) << 36;
constexpr uint64_t kInitFlagsWanted = FUSE_HANDLE_KILLPRIV_V2 | FUSE_PARALLEL_DIROPS |
                                      FUSE_INIT_EXT | kDirectIoAllowMmap | kHasSyncfs;
// libfuse 3.17 passes HANDLE_KILLPRIV on and 3.14 does not. Its V2 supersedes it.
// A mount that release 0.12.0 has started keeps running without SYNCFS.
constexpr uint64_t kInitFlagsOptional = FUSE_HANDLE_KILLPRIV | kHasSyncfs;
// This bit is saved with the flags of a mount on a block device. Release 0.12.0 would confuse its
// device number with another mount's, and the unknown bit makes it refuse to take the mount over.
constexpr uint64_t kSavedOnBlockDevice = uint64_t(1) << 63;

thread_local RequestLog* requestLog = nullptr;  // libfuse gives these hooks no context of their own

ssize_t writeAnswer(int fd, iovec* pieces, int count, void*) {
  ParallelWritesFlag::addTo(pieces[count - 1]);
  if (initFlags != 0 && count == 2 && pieces[1].iov_len >= sizeof(fuse_init_out)) {
    auto& init = *static_cast<fuse_init_out*>(pieces[1].iov_base);
    init.flags |= static_cast<uint32_t>(initFlags);
    init.flags2 |= static_cast<uint32_t>(initFlags >> 32);
    initFlags = init.flags | uint64_t(init.flags2) << 32;
  }
  auto written = writev(fd, pieces, count);
  if (requestLog != nullptr) {
    int reason = errno;
    requestLog->answered(static_cast<fuse_out_header*>(pieces[0].iov_base)->unique);
    errno = reason;
  }
  return written;
}
ssize_t readRequest(int fd, void* into, size_t bytes, void*) {
  bytes = std::min(bytes, kRequestBytesMax);
  if (requestLog != nullptr) return requestLog->read(fd, {static_cast<kj::byte*>(into), bytes});
  return read(fd, into, bytes);
}

fuse_in_header headerOf(kj::ArrayPtr<const kj::byte> request) {
  fuse_in_header head{};
  if (request.size() >= sizeof head) memcpy(&head, request.begin(), sizeof head);
  return head;
}

}  // namespace

FuseChannel::FuseChannel(kj::UnixEventPort& port, const fuse_lowlevel_ops& ops, void* userdata,
                         const MountFlags& flags)
    : port_(port) {
  configure(ops, userdata, flags);
}

void FuseChannel::configure(const fuse_lowlevel_ops& ops, void* userdata, const MountFlags& flags) {
  fuse_args args = FUSE_ARGS_INIT(0, nullptr);
  KJ_DEFER(fuse_opt_free_args(&args));
  KJ_REQUIRE(fuse_opt_add_arg(&args, "dfs-mount") == 0);
  for (auto& option : flags.options) {
    KJ_REQUIRE(fuse_opt_add_arg(&args, ("-o" + option).c_str()) == 0);
  }
  auto* session = fuse_session_new(&args, &ops, sizeof ops, userdata);
  KJ_REQUIRE(session != nullptr, "a mount option is not known to FUSE (its message is above)");
  if (session_ != nullptr) fuse_session_destroy(session_);
  session_ = session;
}

FuseChannel::~FuseChannel() noexcept(false) {
  requestLog = nullptr;
  // The observer must go before libfuse closes the descriptor.
  observer_ = nullptr;
  // Nothing could answer DESTROY any more, so the connection is aborted first.
  if (isOnBlockDevice_ && isOurs()) umount2(mountpoint_.c_str(), MNT_FORCE | MNT_DETACH);
  if (!mountpoint_.empty()) {
    // Closes the descriptor and detaches; but not if the connection was cut before (umount -f, an abort
    // through /sys), and then a dead mount would stay. libfuse goes by the path: once we are detached it would unmount whatever is there now.
    if (line_ == nullptr || isOurs()) fuse_session_unmount(session_);
  }
  fuse_session_destroy(session_);  // after a remount only this closes the descriptor
  if (isOurs()) detachMount(mountpoint_, true);
  // Without root it may still run fusermount3; init reaps it then.
  if (unmounter_ > 0) waitpid(unmounter_, nullptr, WNOHANG);
}

int FuseChannel::device() const {
  return fuse_session_fd(session_);
}

bool FuseChannel::isOurs() const {
  KJ_IF_MAYBE(mine, line_) {
    auto now = mountedAt(mountpoint_);
    KJ_IF_MAYBE(there, now) {
      return there->major == mine->major && there->minor == mine->minor;
    }
  }
  return false;
}

void FuseChannel::mount(kj::StringPtr mountpoint) {
  KJ_REQUIRE(fuse_session_mount(session_, mountpoint.cStr()) == 0,
             "mounting failed (FUSE's own message is above); is /dev/fuse there, and are you "
             "allowed to mount?",
             mountpoint);
  mounted(mountpoint);
}

bool FuseChannel::mountOn(const LoopDevice& device, kj::StringPtr mountpoint) {
  pinMountNamespace();
  isOnBlockDevice_ =
      device.node.runBeside([&]() { return fuse_session_mount(session_, mountpoint.cStr()) == 0; });
  if (isOnBlockDevice_) mounted(mountpoint);
  return isOnBlockDevice_;
}

void FuseChannel::mounted(kj::StringPtr mountpoint) {
  mountpoint_ = mountpoint.cStr();
  line_ = mountedAt(mountpoint_);
  serveOn(fuse_session_fd(session_));
  watch();
}

void FuseChannel::attach(kj::AutoCloseFd fd) {
  serveOn(fd.release());
  watch();
}

void FuseChannel::serveOn(int fd) {
  static const fuse_custom_io io = {
    writeAnswer,
    readRequest,
    nullptr,
    nullptr
#if FUSE_VERSION >= FUSE_MAKE_VERSION(3, 17)
    ,
    nullptr
#endif
  };
  int rc = fuse_session_custom_io(session_, &io, fd);
  KJ_REQUIRE(rc == 0, "libfuse does not take the descriptor", rc);
}

void FuseChannel::watch() {
  int fd = fuse_session_fd(session_);
  int flags;
  KJ_SYSCALL(flags = fcntl(fd, F_GETFL));
  KJ_SYSCALL(fcntl(fd, F_SETFL, flags | O_NONBLOCK));
  observer_ = kj::heap<kj::UnixEventPort::FdObserver>(port_, fd,
                                                      kj::UnixEventPort::FdObserver::OBSERVE_READ);
}

bool FuseChannel::receive() {
  if (buffer_ == nullptr)
    buffer_ = requestLog != nullptr ? requestLog->receiveBuffer() : sharedBytes(kRequestBytesMax);
  fuse_buf buf{};
  buf.mem = buffer_.begin();
  int n = fuse_session_receive_buf(session_, &buf);
  if (n == -EAGAIN || n == -EINTR) return false;
  if (n <= 0) {
    // 0 and ENODEV: unmounted. Anything else is an end too: nothing can be served over such a channel.
    if (n != 0 && n != -ENODEV) KJ_LOG(ERROR, "the FUSE channel has failed", n);
    ended_ = true;
    // From now on its number and its place may be another mount's.
    if (!isOurs()) line_ = nullptr;
    return false;
  }
  admit(buffer_.slice(0, buf.size));
  if (buf.size >= kSharedBytesMin && !isSoleOwner(buffer_)) buffer_ = nullptr;
  return true;
}

void FuseChannel::paceBy(RequestPacer& pacer) {
  pacer_ = &pacer;
  pacer.resumeBy([this](kj::ArrayPtr<kj::byte> request) { admit(request, false); });
}

void FuseChannel::replyOn(WorkerPool& workers, kj::Function<bool()> isNotifying) {
  replies_.connect({workers, fuse_session_fd(session_), kj::mv(isNotifying), [](uint64_t unique) {
                      if (requestLog != nullptr) requestLog->answered(unique);
                    }});
}

void FuseChannel::admit(kj::ArrayPtr<kj::byte> request, bool mayDelay) {
  KJ_IF_MAYBE(filter, filter_) {
    auto head = headerOf(request);
    auto verdict = (*filter)(head.opcode, static_cast<int32_t>(head.pid));
    if (verdict == Verdict::HOLD) return held_.push_back(kj::heapArray(request.asConst()));
    if (verdict == Verdict::REFUSE) return answer(head.unique, EIO);
  }
  if (mayDelay && pacer_ != nullptr && pacer_->take(request)) return;
  dispatch(request);
}

void FuseChannel::answer(uint64_t unique, int error) {
  replyWithError(fuse_session_fd(session_), unique, error);
  if (requestLog != nullptr) requestLog->answered(unique);
}

void FuseChannel::dispatch(kj::ArrayPtr<kj::byte> request) {
  auto head = headerOf(request);
  if (head.opcode == FUSE_INIT) {
    auto offered = offerIn(request).flags;
    init_ = kj::heapArray(request.asConst());
    initFlags = offered & kInitFlagsWanted;
    features_ = {(offered & kHasExpireOnly) != 0, (offered & kDirectIoAllowMmap) != 0,
                 isOnBlockDevice_ || (offered & kHasSyncfs) != 0};
  }
  auto sync = translateSync(request);
  if (sync != nullptr) {
    // After unmount() this process saves everything anyway, and the servers must not delay the detachment.
    bool isOwn = head.opcode == FUSE_DESTROY || static_cast<pid_t>(head.pid) == unmounter_;
    if (unmounter_ > 0 && isOwn) return answer(head.unique, 0);
    request = sync;
  }
  if (head.opcode != FUSE_READ) replies_.finish(head.nodeid);
  if (head.opcode == FUSE_COPY_FILE_RANGE) replies_.finishAll();  // it names only its source
  requests_.came(head.opcode, head.nodeid,
                 {request.asChars().begin(), head.opcode == FUSE_SETLKW ? request.size() : 0},
                 head.unique);
  translateNewer(request);
  fuse_buf buf{};
  buf.mem = request.begin();
  buf.size = request.size();
  fuse_session_process_buf(session_, &buf);
  if (head.opcode == FUSE_INIT) {
    initReplyFlags_ = std::exchange(initFlags, 0);
    onInit_();
  }
  if (fuse_session_exited(session_)) ended_ = true;
}

kj::Promise<void> FuseChannel::run() {
  for (uint32_t i = 0; i < kRequestsPerTurn; ++i) {
    bool more = receive();
    if (ended_) return kj::READY_NOW;
    if (!more) return observer_->whenBecomesReadable().then([this]() { return run(); });
  }
  return kj::evalLater([this]() { return run(); });
}

void FuseChannel::unmount() {
  if (ended_ || unmounter_ > 0 || !isOurs()) return;
  auto path = mountpoint_.c_str();
  bool root = geteuid() == 0;
  pid_t pid;
  KJ_SYSCALL(pid = fork());
  if (pid != 0) {
    unmounter_ = pid;
    return;
  }
  // Only what is safe in the child of a process with threads. It must not hold the FUSE descriptor: if we
  // die, the kernel has to notice.
  close_range(3, ~0u, 0);
  int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd >= 0) {
    (void)!syncfs(fd);  // what cannot be saved has been told by the WRITE that failed
    close(fd);
  }
  if (root) _exit(umount2(path, MNT_DETACH) == 0 ? 0 : 1);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  execlp("fusermount3", "fusermount3", "-u", "-z", "-q", "--", path, nullptr);
  _exit(127);
}

void FuseChannel::drain(uint32_t waitMs) {
  pollfd p{fuse_session_fd(session_), POLLIN, 0};
  if (ended_ || poll(&p, 1, static_cast<int>(waitMs)) <= 0) {
    if (ended_) usleep(waitMs * 1000);
    return;
  }
  while (!ended_ && receive()) {
  }
}

// --- remounts and crashes ---

void FuseChannel::release(kj::FunctionParam<bool(uint64_t node)> isWanted) {
  for (auto& request : std::exchange(held_, {})) {
    if (isWanted(headerOf(request).nodeid)) {
      dispatch(request);
    } else {
      held_.push_back(kj::mv(request));
    }
  }
}

void FuseChannel::setFilter(kj::Maybe<Filter> filter) {
  filter_ = kj::mv(filter);
  if (pacer_ != nullptr) pacer_->resumeAll();
  for (auto unique : std::exchange(interrupted_, {})) answer(unique, EIO);
  for (auto& request : std::exchange(held_, {})) admit(request);
}

void FuseChannel::logIn(RequestLog& log) {
  requestLog = &log;
}

void FuseChannel::save(schema::FuseState::Builder to) const {
  KJ_REQUIRE(!ended_ && init_ != nullptr, "it is not mounted");
  auto& line = KJ_ASSERT_NONNULL(line_);
  to.setDeviceFd(fuse_session_fd(session_));
  to.setDeviceMajor(line.major);
  to.setDeviceMinor(line.minor);
  to.setInit(init_);
  to.setInitFlags(initReplyFlags_ | (isOnBlockDevice_ ? kSavedOnBlockDevice : 0));
}

void FuseChannel::saveHeld(schema::FuseState::Builder to) const {
  auto held = to.initHeld(held_.size());
  for (uint32_t i = 0; i < held_.size(); ++i) held.set(i, held_[i]);
}

void FuseChannel::replayInit(schema::FuseState::Reader from) {
  // libfuse needs it. The kernel ignores a second reply.
  dispatch(kj::heapArray<kj::byte>(from.getInit()));
  auto agreed = from.getInitFlags() & ~kSavedOnBlockDevice;
  uint64_t differing = (initReplyFlags_ ^ agreed) & ~kInitFlagsOptional;
  auto flags = kj::str("INIT flags 0x", kj::hex(differing));
  KJ_REQUIRE(!ended_ && differing == 0,
             "it needs other FUSE settings, which only a new mount can have", flags);
  initReplyFlags_ = agreed;
  isOnBlockDevice_ = from.getDeviceMajor() != 0;
  features_.forwardsSyncs = isOnBlockDevice_ || (agreed & kHasSyncfs) != 0;
  if (isOnBlockDevice_) pinMountNamespace();
}

void FuseChannel::checkRestore(schema::FuseState::Reader from) {
  int nowhere = -1;
  KJ_SYSCALL(nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC));
  serveOn(nowhere);
  replayInit(from);
}

void FuseChannel::restore(schema::FuseState::Reader from, kj::AutoCloseFd device,
                          kj::StringPtr mountpoint) {
  attach(kj::mv(device));
  replayInit(from);
  for (auto requests : {from.getLockWaits(), from.getHeld()}) {
    for (auto request : requests) held_.push_back(kj::heapArray<kj::byte>(request));
  }
  for (auto request : from.getInterrupted()) interrupted_.push_back(headerOf(request).unique);
  if (requestLog != nullptr) {
    for (auto& request : held_) requestLog->add(request);
    for (auto request : from.getInterrupted()) requestLog->add(request);
  }
  auto& line = line_.emplace();
  line.major = from.getDeviceMajor();
  line.minor = from.getDeviceMinor();
  line.point = mountpoint_ = mountpoint.cStr();
}

}  // namespace dfs
