#include "tools/files/deputy.h"

#include "common/host/descriptors.h"
#include "common/host/key_directory.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/process.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <climits>
#include <cstring>
#include <iostream>
#include <thread>

namespace dfs {
namespace {

constexpr int kConnection = STDIN_FILENO;
constexpr size_t kErrandBytesMax = 1 << 20;
constexpr int kUnreadErrorBytes = 1 << 20;
constexpr unsigned kErrandSec = 10;  // to send it
constexpr unsigned kCleanSec = 15;   // to end in good order
constexpr uid_t kNoUser = 65535;     // the -1 of 16-bit ids, which no account has

kj::AutoCloseFd pipeFrom(int output) {
  int ends[2];
  KJ_SYSCALL(pipe(ends));
  kj::AutoCloseFd readEnd(ends[0]), writeEnd(ends[1]);
  KJ_SYSCALL(dup2(writeEnd, output));
  return readEnd;
}

void sendOutputs() {
  auto output = pipeFrom(STDOUT_FILENO), errors = pipeFrom(STDERR_FILENO);
  // The loop writes errors itself. Who does not read them loses them, and stalls no session.
  KJ_SYSCALL(fcntl(STDERR_FILENO, F_SETFL, O_NONBLOCK));
  (void)fcntl(STDERR_FILENO, F_SETPIPE_SZ, kUnreadErrorBytes);
  KJ_REQUIRE(sendDescriptors(kConnection, {output, errors}), "the user has gone");
}

void becomePeer() {
  // Remote goes by the effective ids. If the real or saved uid were the user's too, he could stop this
  // process while it holds leases that others wait for (invariant 2).
  ucred peer{};
  socklen_t size = sizeof peer;
  KJ_SYSCALL(getsockopt(kConnection, SOL_SOCKET, SO_PEERCRED, &peer, &size));
  std::vector<gid_t> groups(NGROUPS_MAX);
  size = NGROUPS_MAX * sizeof(gid_t);
  KJ_SYSCALL(getsockopt(kConnection, SOL_SOCKET, SO_PEERGROUPS, groups.data(), &size));
  KJ_SYSCALL(setgroups(size / sizeof(gid_t), groups.data()));
  KJ_SYSCALL(setresgid(peer.gid, peer.gid, peer.gid));
  if (setresuid(kNoUser, peer.uid, kNoUser) != 0) {  // a user namespace may not map it
    KJ_SYSCALL(setresuid(peer.uid, peer.uid, peer.uid));
  }
  KJ_SYSCALL(prctl(PR_SET_DUMPABLE, 0));
  KJ_SYSCALL(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0));
  // Inherited securebits can make capabilities survive a change of ids.
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};
  KJ_SYSCALL(syscall(SYS_capset, &header, none));
}

MountLine reachMount(const MountNote& note) {
  // The rights of its root are the tree's to check: to ask the mount might be to wait for ever.
  auto above = note.path.substr(0, note.path.rfind('/') + 1) + ".";
  struct stat st {};
  if (stat(above.c_str(), &st) != 0) failCommand(kExitDenied, note.path + ": " + strerror(errno));
  auto found = mountedAt(note.path);
  KJ_IF_MAYBE(mount, found) {
    if (makedev(mount->major, mount->minor) == note.device && mount->root.empty()) return *mount;
  }
  failCommand(kExitDenied, "this needs root here: the mount is no longer at " + note.path);
}

Errand readErrand() {
  alarm(kErrandSec);
  std::string bytes(kErrandBytesMax, '\0');
  bytes.resize(kj::FdInputStream(kConnection).tryRead(bytes.data(), bytes.size(), bytes.size()));
  alarm(0);
  if (bytes.size() == kErrandBytesMax) failCommand(kExitUsage, "name fewer paths at a time");
  return decodeErrand(bytes);
}

void endWithPeerOrMount(int mountProcess) {
  heedEndSignals();  // or the thread would take them
  std::thread([mountProcess]() {
    pollfd ends[] = {{kConnection, 0, 0}, {mountProcess, POLLIN, 0}};
    while (poll(ends, 2, -1) < 1) continue;
    alarm(kCleanSec);
    kill(getpid(), SIGINT);
  }).detach();
}

Task<void> work(Job& job, const Errand& errand, std::string point, InodeId mounted) {
  auto root = co_await job.remote().must(job.tree().find("/"), point);
  if (root->ino != mounted) {
    failCommand(kExitDenied, "the directory that " + point + " shows was moved; mount it again");
  }
  co_await job.remote().demand(*root, kToSearch, point);
  auto step = [&](const Operand& operand) { return errand.step(job, errand.options, operand); };
  co_await job.each(step, errand.options.json);
}

int runErrand(uint64_t device, uint64_t rootInode) {
  OpenMountNote file(device, 0);
  kj::Maybe<MountNote> found;
  if (file.pid() == getppid()) found = file.read();
  auto& note = KJ_REQUIRE_NONNULL(found, "the mount has ended");
  useKeyDirectory(keyDirectoryInUse());  // and never the user's own
  std::optional<Connector> connector;
  if (note.nameservers.front().starts_with("unix:")) connector.emplace(note.nameservers);
  Delegation delegation{connector ? &*connector : nullptr, KeyDirectory().load()};
  becomePeer();
  reachMount(note);
  // The signal is the second choice: it also comes at a remount. A change of ids would clear it.
  auto mountProcess = static_cast<int>(syscall(SYS_pidfd_open, note.pid, 0));
  if (mountProcess < 0) {
    KJ_SYSCALL(prctl(PR_SET_PDEATHSIG, SIGINT));
  }
  KJ_REQUIRE(getppid() == note.pid, "the mount has ended");

  auto errand = readErrand();
  auto mount = reachMount(note);  // as it is by now
  if (errand.changes() && (mount.readOnly || !mount.options.starts_with("rw"))) {
    failCommand(kExitDenied, note.path + " is a mount that is read-only");
  }
  umask(errand.umask);
  if (!errand.zone.empty()) setenv("TZ", errand.zone.c_str(), 1);
  tzset();
  endWithPeerOrMount(mountProcess);
  auto what =
      kj::str(errand.step == applyPolicies ? kApplySession : "dfs", " for user ", geteuid());
  Remote remote(note.nameservers, {note.subdir, note.top}, what.cStr(), &delegation);
  if (errand.changes()) remote.tree().prepareForChanges();
  Job job(remote, kj::mv(errand.operands), errand.columns > 0, errand.columns);
  remote.run(work(job, errand, note.path, InodeId(rootInode)));
  return job.exitCode();
}

}  // namespace

int serveAsDeputy(uint64_t device, uint64_t rootInode) {
  letEndSignalsEnd();  // the mount has blocked them
  int code = kExitFailed;
  auto failed = kj::runCatchingExceptions([&]() {
    sendOutputs();
    code = runErrand(device, rootInode);
  });
  KJ_IF_MAYBE(e, failed) {
    std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
    code = exitCodeOf(*e);
  }
  auto byte = static_cast<uint8_t>(code);
  (void)send(kConnection, &byte, 1, MSG_NOSIGNAL);  // the user may be gone
  return code;
}

}  // namespace dfs
