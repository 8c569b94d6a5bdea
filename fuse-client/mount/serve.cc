#include "fuse-client/mount/serve.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/host/group_memory.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/http.h"
#include "common/program/process.h"
#include "common/text/sentence.h"
#include "fuse-client/fuse/busy_poll.h"

#include <kj/debug.h>
#include <unistd.h>

namespace dfs {
namespace {

constexpr uint64_t kUsersMs = 10'000;  // how long programs may use a mount that was asked to end
constexpr uint64_t kLateMs = 2'000;    // more than a name server's time, to say which one is silent
constexpr uint64_t kRefusedMs = 3'000;  // longer than it takes to notice a new key
constexpr uint64_t kCheckMs = 10'000;   // longer than a failover

Task<bool> serveUntilEnd(kj::AsyncIoContext& io, kj::Timer& timer, Mount& mount) {
  // Until somebody unmounts it (false), or asks this process to end (true). Then programs that still use it get some time.
  auto served = kj::Promise<void>(mount.serve()).fork();
  auto first = endSignal(io.unixEventPort).then([](int) { return true; });
  auto gone = served.addBranch().then([]() { return false; });
  auto asked = co_await first.exclusiveJoin(kj::mv(gone));
  if (!asked) co_return false;
  KJ_LOG(INFO, "asked to stop: unmounting");
  mount.unmount();
  auto late = timer.afterDelay(kUsersMs * kj::MILLISECONDS).then([]() { return true; });
  auto again = endSignalAgain(io.unixEventPort, timer).then([](int) { return true; });
  auto free = served.addBranch().then([]() { return false; });
  auto used = co_await free.exclusiveJoin(kj::mv(late)).exclusiveJoin(kj::mv(again));
  if (used) KJ_LOG(WARNING, "programs still use the mount: from now on they get errors");
  co_return true;
}

Task<void> givenUp(kj::UnixEventPort& port, kj::Timer& timer, bool asked) {
  // The signal that means: lose what cannot be saved. Who stops all processes of a mount that has just
  // been unmounted, as systemd does, does not mean that yet.
  if (!asked) {
    co_await endSignal(port);
    KJ_LOG(INFO, "asked to stop: flushing first");
  }
  co_await endSignalAgain(port, timer);
}

Task<bool> failIfRefused(Env& env, std::vector<std::string> nameservers) {
  // A session would wait for a key to appear. The first pause spares most mounts a second connection.
  co_await env.clock.timer().afterDelay(kRefusedMs * kj::MILLISECONDS);
  LeaderLink link(env, nameservers, {groupMemoryFor(nameservers).remembered});
  auto why = co_await link.refused();
  kj::throwFatalException(
      kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::str(why)));
}

std::string whySilent(Env& env, kj::WaitScope& scope, const MountOptions& options) {
  // For a person who has waited in vain: which address, and what is wrong with it.
  std::string names = kj::strArray(options.nameservers, ", ").cStr();
  std::string why =
      "it accepts connections but does not respond: is it stopped, or not a name server?";
  LeaderLink link(env, options.nameservers, groupMemoryFor(options.nameservers));
  kj::Promise<capnp::Capability::Client> reached = link.reach(kLateMs / 2);
  (void)attempt(withTimeout(env, kLateMs, kj::mv(reached))).wait(scope);
  if (auto error = link.lastError(); !error.empty()) why = sentenceOf(error.c_str());
  return "the name server has not answered within " + std::to_string(options.attachMsMax / 1000) +
         " seconds: " + names + " (" + why +
         "). Check the address, and that dfs-nameserver runs there; `dfs status --nameserver " +
         options.nameservers.front() + "` asks it";
}

kj::Own<HttpServer> servePages(kj::AsyncIoContext& io, Env& env, const MountOptions& options,
                               Mount& mount) {
  if (options.http.empty()) return {};
  return serveHttp(io.unixEventPort, io.provider->getTimer(), options.http.c_str(), mount.pages(),
                   env.network.trust());
}

void serveAndSave(kj::AsyncIoContext& io, kj::Timer& timer, Mount& mount) {
  bool asked = false;
  kj::Promise<bool> served = serveUntilEnd(io, timer, mount);
  waitWithBusyPoll(served.then([&asked](bool was) { asked = was; }), mount.requests(),
                   io.waitScope);
  KJ_LOG(INFO, "unmounted: flushing remaining data");
  auto given =
      kj::Promise<void>(givenUp(io.unixEventPort, timer, asked)).then([]() { return false; });
  auto saved = kj::Promise<void>(mount.finish()).then([]() { return true; });
  KJ_REQUIRE(saved.exclusiveJoin(kj::mv(given)).wait(io.waitScope),
             "told to stop again while flushing writes: what was not synced is lost");
}

}  // namespace

int serveMount(const MountOptions& wanted, Report report) {
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  bool late = false, mounted = false;
  auto failed = kj::runCatchingExceptions([&]() {
    auto options = wanted;
    options.attachMsMax += kLateMs;
    Mount mount(io, real.env, options);
    auto http = servePages(io, real.env, options, mount);
    auto cancelled = endSignal(io.unixEventPort).then([](int) { return false; });
    // The mount's own limit comes later: its sentence names no address.
    auto silent =
        real.env.clock.timer().afterDelay(wanted.attachMsMax * kj::MILLISECONDS).then([&late]() {
          late = true;
          return false;
        });
    cancelled = cancelled.exclusiveJoin(kj::mv(silent))
                    .exclusiveJoin(failIfRefused(real.env, options.nameservers));
    auto started = kj::Promise<void>(mount.start()).then([]() { return true; });
    auto done = started.exclusiveJoin(kj::mv(cancelled)).wait(io.waitScope);
    KJ_REQUIRE(done || late, "interrupted before it was mounted");
    if (!done) return;
    mounted = true;
    report.send("");
    serveAndSave(io, real.env.clock.timer(), mount);
  });
  KJ_IF_MAYBE(e, failed) {
    KJ_LOG(ERROR, "the mount has ended", *e);
    report.send(sentenceOfFailure(*e));
    return mounted ? kExitFailed : kMountFailed;
  }
  if (late) {
    auto why = whySilent(real.env, io.waitScope, wanted);
    KJ_LOG(ERROR, "not mounted", why.c_str());
    report.send(why);
    return kMountFailed;
  }
  return kExitOk;
}

int serveInherited(const MountOptions& options, kj::Own<InheritedState>& state) {
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  auto saved = state->get();
  Mount mount(io, real.env, options, copyOfDescriptor(saved.getGuardPageFd()));
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { mount.restore(saved); })) {
    KJ_LOG(ERROR, "the mount's state cannot be restored", *e);
    state->giveBack(sentenceOf(*e));
    return kExitFailed;
  }
  kj::Own<HttpServer> http;
  auto startPages = [&]() {
    auto refused =
        kj::runCatchingExceptions([&]() { http = servePages(io, real.env, options, mount); });
    KJ_IF_MAYBE(e, refused) KJ_LOG(WARNING, "the mount goes on without its status pages", *e);
  };
  bool followsCrash = saved.getClient().hasCrash();
  if (followsCrash) {
    auto recoveries = saved.getClient().getSession().getRecoveries();
    KJ_LOG(WARNING, "the mount has recovered from a crash", recoveries);
  } else {
    startPages();
    auto outcome =
        state->failure().empty() ? std::string(kRemounted) + versionText() : state->failure();
    KJ_LOG(INFO, "the mount is served again", outcome);
    RemountListener::reply(saved.getRequesterFd(), outcome);
  }
  state = nullptr;
  auto failed = kj::runCatchingExceptions([&]() {
    kj::Promise<void>(mount.resume()).wait(io.waitScope);
    kj::Promise<void> pages = nullptr;
    if (followsCrash)
      pages = mount.predecessorEnded().then(kj::cp(startPages)).eagerlyEvaluate(nullptr);
    serveAndSave(io, real.env.clock.timer(), mount);
  });
  KJ_IF_MAYBE(e, failed) KJ_LOG(ERROR, "the mount has ended", *e);
  return failed == nullptr ? kExitOk : kExitFailed;
}

int answerTakeoverCheck() {
  auto failed = kj::runCatchingExceptions([]() {
    capnp::StreamFdMessageReader message(STDIN_FILENO);
    auto state = message.getRoot<schema::MountState>();
    requireKnownFormat(state);
    auto options = fromWire(state.getOptions());
    (void)access(options.log.file.c_str(), F_OK);  // the mount sees whether that leads into it
    auto io = kj::setupAsyncIo();
    RealEnv real(io, {"", "", 1});
    Mount(io, real.env, options).checkTakeover(state);
    auto late = real.env.clock.timer().afterDelay(kCheckMs * kj::MILLISECONDS).then([]() {
      KJ_FAIL_REQUIRE("the name server does not answer; see `dfs status`");
    });
    late.exclusiveJoin(checkCluster(real.env, options)).wait(io.waitScope);
  });
  std::string verdict = kCanTakeOver;
  KJ_IF_MAYBE(e, failed) verdict = sentenceOf(*e);
  RemountListener::reply(STDIN_FILENO, verdict);
  return failed == nullptr ? kExitOk : kExitFailed;
}

}  // namespace dfs
