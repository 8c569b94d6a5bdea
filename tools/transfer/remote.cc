#include "tools/transfer/remote.h"

#include "common/async/retry.h"
#include "common/host/group_memory.h"
#include "common/host/own_address.h"
#include "common/net/wire.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/process.h"
#include "common/text/sentence.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/version_reader.h"

#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <iostream>

namespace dfs {
namespace {

constexpr uint64_t kAttachMs = 15'000;   // for a session: a name server that starts lets one wait
constexpr uint64_t kSilenceMs = 45'000;  // of one call
constexpr uint64_t kCleanMs = 5'000;     // for removing what is temporary
constexpr uint64_t kSaveMs = 60'000;     // at the end
constexpr uint32_t kFileThreads = 4;

kj::AsyncIoContext makeLoop() {
  // Before any thread is there.
  heedEndSignals();
  return kj::setupAsyncIo();
}

Caller self() {
  Caller caller;
  caller.uid = geteuid();
  caller.gid = getegid();
  int count = getgroups(0, nullptr);
  std::vector<gid_t> groups(static_cast<size_t>(std::max(count, 0)));
  count = getgroups(static_cast<int>(groups.size()), groups.data());
  caller.groups.assign(groups.begin(), groups.begin() + std::max(count, 0));
  caller.umask = umask(0);
  umask(caller.umask);
  return caller;
}

kj::Promise<void> silence(Env& env, uint64_t limitMs) {
  // Throws when the time is over.
  return env.clock.timer().afterDelay(limitMs * kj::MILLISECONDS).then([limitMs]() {
    auto sentence = kj::str("no answer within ", limitMs / 1000,
                            " seconds; it is stopped, starting, or unreachable");
    kj::throwFatalException(
        kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::mv(sentence)));
  });
}

[[noreturn]] void endBy(int number) {
  signal(number, SIG_DFL);
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, number);
  sigprocmask(SIG_UNBLOCK, &one, nullptr);
  raise(number);
  _exit(128 + number);
}

}  // namespace

const char* errorText(Errno err) {
  switch (err) {
    case kFileChanged:
      return "the file changed while it was read; try again";
    case kDataLost:
      return "its data is lost, so it was left out; see `dfs lost ls`";
    case kDataUnavailable:
      return "its data is on a store that is down, so it was left out; see `dfs status`";
    case kRedirected:
      return kRedirectedText;
    case Errno::QUOTA:
      return "Disk quota exceeded; `dfs quota get DIR` shows the limits of the destination";
    case Errno::X_DEV:
      return "hard links cannot cross the border of a quota or of a storage policy; copy the files "
             "with `dfs cp -r`";
    default:
      return strerror(toHost(err));
  }
}

int exitCodeFor(Errno err) {
  if (err == kDataLost || err == kDataUnavailable) return kExitPartial;
  return err == kRedirected ? kExitDenied : exitCodeOf(toHost(err));
}

void failErrno(const std::string& path, Errno err) {
  if (err == Errno::X_DEV) {
    failCommand(kExitNotFound, path +
                                   ": a symbolic link on the way is absolute or leaves the tree; "
                                   "it can be followed only inside a mount");
  }
  failCommand(exitCodeFor(err), path + ": " + errorText(err));
}

void failPast(const std::string& path, const std::string& at, Errno err) {
  if (err == Errno::INVAL && namesSnapshot(at)) {
    failCommand(kExitUsage, path + " has no snapshot named " + at +
                                " (see `dfs snapshot ls`), and that is not a valid time like " +
                                kTimeForms);
  }
  if (err != Errno::NO_ENT) failErrno(path, err);
  if (namesSnapshot(at)) failCommand(kExitNotFound, path + ": it is not in the snapshot " + at);
  auto what = at.empty() ? ": nothing deleted is kept there" : ": nothing of it is kept from " + at;
  failCommand(kExitNotFound, path + what +
                                 "; `dfs log` lists versions, `dfs trash ls` what was deleted, and "
                                 "`dfs keep` says what is kept");
}

bool endsTransfer(const kj::Exception& failure) {
  auto code = exitCodeOf(failure);
  return code == kExitUnreachable || code == kExitTimeout;
}

Remote::Remote(const std::vector<std::string>& nameservers, const Root& root, const char* what,
               const Delegation* delegation, void (*adapt)(VfsOptions&))
    : nameservers_(nameservers),
      io_(makeLoop()),
      real_(io_,
            {"", "", 1, delegation != nullptr ? delegation->keys : std::vector<MachineKeys>()}),
      network_(delegation != nullptr && delegation->connector != nullptr
                   ? delegation->connector->network(io_, real_.env.network)
                   : kj::Own<Network>()),
      env_{real_.env.clock, real_.env.random,
           network_.get() != nullptr ? *network_ : real_.env.network, real_.env.disk},
      pool_(kFileThreads, "files"),
      caller_(self()) {
  VfsOptions options;
  options.nameservers = nameservers;
  options.host = hostName();
  options.what = what;
  options.subdir = root.subdir;
  options.top = InodeId(root.top);
  options.softTimeoutMs = kSilenceMs;
  options.isCommand = true;
  // A deputy has root's environment and a user's rights.
  if (delegation == nullptr) options.groupMemory = groupMemoryFor(nameservers);
  if (adapt != nullptr) adapt(options);
  auto failed = kj::runCatchingExceptions([&]() {
    // A session would wait for ever. This fails as soon as no address is left to try.
    LeaderLink probe(env(), nameservers, {options.groupMemory.remembered});
    auto nobody = kj::Promise<capnp::Capability::Client>(probe.reach(0)).then([](auto&&) {
      return kj::Promise<void>(kj::NEVER_DONE);
    });
    vfs_ = newVfs(env(), options);
    host_ = kj::heap<TreeHost>(env(), *vfs_);
    tree_ = kj::heap<Tree>(*host_, caller_);
    auto attached = vfs_->attach().exclusiveJoin(silence(env(), kAttachMs));
    auto interrupted = endSignal(io_.unixEventPort).then([](int number) { endBy(number); });
    attached.exclusiveJoin(kj::mv(interrupted)).exclusiveJoin(kj::mv(nobody)).wait(io_.waitScope);
  });
  KJ_IF_MAYBE(e, failed) {
    if (exitCodeOf(*e) != kExitUnreachable) kj::throwFatalException(kj::mv(*e));
    failCommand(kExitUnreachable, "the cluster's name server at " +
                                      std::string(kj::strArray(nameservers, ", ").cStr()) +
                                      " cannot be reached (" + sentenceOf(*e) +
                                      "), or its group has no quorum; `dfs status --nameserver " +
                                      nameservers.front() + "` says which");
  }
}

Remote::~Remote() noexcept(false) {}

void Remote::refuseSilence(uint64_t beganMs) {
  if (env().clock.bootMs() - beganMs < kSilenceMs) return;
  failCommand(kExitTimeout, "the cluster has not answered for " +
                                std::to_string(kSilenceMs / 1000) +
                                " seconds; `dfs status` shows which servers are down");
}

void Remote::run(kj::Promise<void> work) {
  // Kept while the process ends: to drop it might mean to wait for a thread that reads a terminal.
  auto forked = work.fork();
  auto done = forked.addBranch().then([]() { return 0; });
  int number = 0;
  auto failed = kj::runCatchingExceptions(
      [&]() { number = done.exclusiveJoin(endSignal(io_.unixEventPort)).wait(io_.waitScope); });
  if (number != 0) std::cerr << std::endl;
  if (number != 0 && defersInterrupts_) {
    isInterrupted_ = true;
    std::cerr << "dfs: finishing what has begun; interrupt again to end at once\n";
    auto again = endSignalAgain(io_.unixEventPort, env().clock.timer()).ignoreResult();
    failed = kj::runCatchingExceptions(
        [&]() { forked.addBranch().exclusiveJoin(kj::mv(again)).wait(io_.waitScope); });
    KJ_IF_MAYBE(e, failed) std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
  }
  for (auto& path : localTemporaries) unlink(path.c_str());
  auto cleaned = kj::runCatchingExceptions([&]() {
    auto cleaning = kj::Promise<void>(removeTemporaries());
    withTimeout(env(), kCleanMs, kj::mv(cleaning)).wait(io_.waitScope);
  });
  KJ_IF_MAYBE(e, cleaned) {
    // What it leaves is hidden and says by its name what it is.
    std::cerr << "dfs: a temporary file could not be removed: " << sentenceOf(*e) << "\n";
  }
  if (number != 0 || failed != nullptr) {
    auto ended = kj::runCatchingExceptions(
        [&]() { withTimeout(env(), kCleanMs, vfs_->detach()).wait(io_.waitScope); });
    (void)ended;  // the first failure is the one to tell; the session ends by itself
  }
  if (number != 0) endBy(number);
  KJ_IF_MAYBE(e, failed) {
    if (exitCodeOf(*e) == kExitUnread) endBy(SIGPIPE);
    kj::throwFatalException(kj::mv(*e));
  }
  withTimeout(env(), kSaveMs, vfs_->detach()).wait(io_.waitScope);
}

Task<void> Remote::removeTemporaries() {
  for (auto& [directory, name] : temporaries) {
    auto err = co_await answered(vfs_->unlink(directory, name, caller_));
    KJ_REQUIRE(err == Errno::OK || err == Errno::NO_ENT || err == Errno::RO_FS, "unlink",
               nameOf(err));
  }
  co_await host_->idle();
}

Task<Acl> Remote::accessList(Attr attr, std::string path) {
  return must(tree().accessList(attr), kj::mv(path));
}

Task<void> Remote::demand(Attr attr, uint32_t want, std::string path) {
  return must(tree().may(attr, want), kj::mv(path));
}

Task<void> Remote::must(kj::Promise<Errno> asked, std::string path) {
  auto err = co_await answered(kj::mv(asked));
  if (err != Errno::OK) failErrno(path, err);
}

Task<std::string> Remote::resolveState(std::string path, std::string at) {
  auto time = parseAgeInWords(at, env().clock.wallTime());
  if (!time) co_return at;
  auto found = co_await answered<Outcome<HeldInode>>(tree().findAt(path, at, LastLink::KEEP));
  co_return found.err() == Errno::INVAL ? exactTime(*time) : at;
}

Task<HeldInode> Remote::findAt(std::string path, std::string at, LastLink last,
                               std::string called) {
  at = co_await resolveState(path, at);
  auto found = co_await answered<Outcome<HeldInode>>(tree().findAt(path, at, last));
  if (found.ok()) co_return kj::mv(*found);
  if (at.empty()) failErrno(called, found.err());
  failPast(called, at, found.err());
}

}  // namespace dfs
