#include "fuse-client/mount/crash_recovery.h"

#include "common/host/descriptors.h"
#include "fuse-client/fuse/background_room.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <poll.h>
#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

struct RecoveryFd {
  enum : size_t {
    TABLE = SupervisedFd::FIRST_PRIVATE,
    JOURNAL,
    REQUESTS,
    STORE_SOURCES,
    DEVICE,
    EMBEDDED_LOCK
  };
};
constexpr int kDisarmMs = 2'000;  // a stopped supervisor only keeps an embedded cluster running

kj::AutoCloseFd openForSupervisor(const char* path, int flags) {
  kj::AutoCloseFd file(open(path, flags | O_CLOEXEC));
  KJ_REQUIRE(file != nullptr, "`-o recover` needs this file", path, strerror(errno));
  return file;
}

bool mayBeOwnCall(uint32_t opcode) {
  // Of a probe or an echo, which must not take effect (U9).
  constexpr uint32_t kOpcodes[] = {FUSE_SETATTR, FUSE_REMOVEXATTR, FUSE_MKNOD,
                                   FUSE_MKDIR,   FUSE_UNLINK,      FUSE_RMDIR,
                                   FUSE_RENAME,  FUSE_RENAME2,     FUSE_OPEN};
  return std::ranges::count(kOpcodes, opcode) != 0;
}

void fuseStateAfterCrash(const RecoveryRecords& records, schema::FuseState::Builder to) {
  records.copy(RecordKind::DIRECTORY, to.initDirectories(records.count(RecordKind::DIRECTORY)));
  records.copy(RecordKind::PROBE_LOOKUPS,
               to.initProbeLookups(records.count(RecordKind::PROBE_LOOKUPS)));
  if (records.has(RecordKind::NOTIFY, 0))
    to.setNotify(records.get<schema::FuseState::Notify>(RecordKind::NOTIFY));
  auto newest = to.initNewestNodes(records.count(RecordKind::NEWEST_NODE));
  for (uint32_t i = 0; auto ino : records.keys(RecordKind::NEWEST_NODE))
    newest.set(i++,
               records.get<schema::FuseState::Lookups>(RecordKind::NEWEST_NODE, ino).getNode());
}

}  // namespace

CrashRecovery::CrashRecovery(kj::UnixEventPort& port, kj::AutoCloseFd supervisor,
                             kj::AutoCloseFd journal)
    : supervisor_(kj::mv(supervisor)),
      observer_(port, supervisor_, kj::UnixEventPort::FdObserver::OBSERVE_READ),
      table_(kj::mv(journal)) {}

void CrashRecovery::arm(const MountOptions& options, const FuseChannel& channel, InodeId root,
                        int guardPage, int storeSources, const Libraries& libraries) {
  capnp::MallocMessageBuilder message;
  auto state = message.initRoot<schema::MountState>();
  toWire(options, state.initOptions());
  channel.save(state.initFuse());
  state.initClient().setRoot(root.value);
  table_.put(RecordKind::MOUNT, 0,
             [&](capnp::MessageBuilder& to) { to.setRoot(state.asReader()); });

  auto program = openForSupervisor("/proc/self/exe", O_PATH);
  threadStat_ = openForSupervisor("/proc/thread-self/stat", O_RDONLY);
  auto fuse = state.getFuse();
  KJ_IF_MAYBE(control, openFuseControl(fuse.getDeviceMajor(), fuse.getDeviceMinor())) {
    abort_ = kj::AutoCloseFd(openat(*control, "abort", O_WRONLY | O_CLOEXEC));
  }
  if (abort_ == nullptr) abort_ = openForSupervisor("/dev/null", O_WRONLY);
  guardPage_ = copyOfDescriptor(guardPage);
  std::vector<int> set{threadStat_,    abort_,       guardPage_,
                       program,        table_.fd(),  table_.journal().fd(),
                       requests_.fd(), storeSources, state.getFuse().getDeviceFd()};
  if (options.embeddedLock >= 0) set.push_back(options.embeddedLock);
  set.insert(set.end(), libraries.begin(), libraries.end());
  // A supervisor that lives must not be left with an outdated set.
  bool isSent = sendDescriptors(supervisor_, set) || errno == EPIPE || errno == ECONNRESET;
  KJ_REQUIRE(isSent, "the mount's supervisor cannot be reached", strerror(errno));
  table_.journal().trim();  // Nobody needs the rest of a predecessor's memory any more.
}

void CrashRecovery::disarm() {
  if (guardPage_ == nullptr) return;
  sendDescriptors(supervisor_, {threadStat_, abort_, guardPage_});
  guardPage_ = nullptr;
  for (char notice = 0; hasNotice(kDisarmMs) && read(supervisor_, &notice, 1) == 1;) {
  }
}

bool CrashRecovery::hasNotice(int withinMs) const {
  pollfd event{supervisor_, POLLIN, 0};
  return poll(&event, 1, withinMs) == 1;
}

Task<bool> CrashRecovery::nextNotice() {
  while (!hasNotice(0)) co_await observer_.whenBecomesReadable();
  char notice = 0;
  co_return read(supervisor_, &notice, 1) == 1;
}

Task<void> CrashRecovery::serveBesideCrashed(FuseChannel& channel, CallerStatus& callers) {
  channel.setFilter(FuseChannel::Filter([&callers](uint32_t opcode, int32_t tid) {
    return mayBeOwnCall(opcode) && callers.killed(tid) ? FuseChannel::Verdict::REFUSE
                                                       : FuseChannel::Verdict::SERVE;
  }));
  co_await nextNotice();
  channel.setFilter(nullptr);
}

Task<void> CrashRecovery::supervisorEnded() {
  for (bool lives = true; lives;) lives = co_await nextNotice();
}

CrashedMount::CrashedMount(WorkerRestart restart) {
  auto& fds = restart.descriptors;
  fds.resize(RecoveryFd::EMBEDDED_LOCK + 1);
  KJ_SYSCALL(ftruncate(fds[RecoveryFd::STORE_SOURCES], 0));
  RecoveryRecords records(kj::mv(fds[RecoveryFd::TABLE]));
  KJ_REQUIRE(records.has(RecordKind::MOUNT, 0), "the crashed process has left no state");

  OutgoingState outgoing;
  auto to = outgoing.get();
  auto constant = records.get<schema::MountState>(RecordKind::MOUNT);
  to.setOptions(constant.getOptions());
  to.setFuse(constant.getFuse());
  to.setClient(constant.getClient());
  fuseStateAfterCrash(records, to.getFuse());
  auto unanswered = recoverRequests(kj::mv(fds[RecoveryFd::REQUESTS]), fds[RecoveryFd::JOURNAL],
                                    fds[RecoveryFd::DEVICE], to.getFuse());
  stateAfterCrash(records, unanswered, to.getClient());
  to.getClient().getSession().setRecoveries(restart.crashes);

  to.getFuse().setDeviceFd(outgoing.pass(fds[RecoveryFd::DEVICE].release()));
  to.getOptions().setEmbeddedLockFd(outgoing.pass(fds[RecoveryFd::EMBEDDED_LOCK].release()));
  to.setJournalFd(outgoing.pass(fds[RecoveryFd::JOURNAL].release()));
  to.setGuardPageFd(outgoing.pass(fds[SupervisedFd::GUARD_PAGE].release()));
  to.setSupervisorFd(outgoing.pass(restart.socket.release()));
  for (auto& library : restart.libraries) outgoing.pass(library.release());
  to.setListenerFd(-1);
  to.setRequesterFd(-1);
  state = outgoing.inheritHere();
}

void requireConnected(int device) {
  pollfd connection{device, 0, 0};
  KJ_REQUIRE(poll(&connection, 1, 0) == 0, "it is no longer mounted");
}

}  // namespace dfs
