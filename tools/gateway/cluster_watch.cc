#include "tools/gateway/cluster_watch.h"

#include "common/async/retry.h"
#include "common/net/trust.h"
#include "tools/gateway/http/refusal.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs::gateway {
namespace {

constexpr uint64_t kAskEveryMs = 1'000;
constexpr uint64_t kAwayAfterMs = 3'000;
constexpr uint64_t kStatusMs = 5'000;
constexpr uint64_t kElectionMs = 1'500;  // then any member tells why there is no leader

constexpr auto kJsonOfAnswer = [](auto&& answer) { return std::string(answer.getJson().cStr()); };

[[noreturn]] void refuseAway() {
  refuse(503, "the cluster's name server does not answer; try again. `dfs status` says more");
}

}  // namespace

ClusterWatch::ClusterWatch(Env& env, Vfs& vfs, const std::vector<std::string>& nameservers,
                           uint64_t patienceMs, GroupMemory memory)
    : env_(env),
      vfs_(vfs),
      patienceMs_(patienceMs),
      admin_(env, nameservers, kj::mv(memory)),
      heardMs_(env.clock.bootMs()) {}

Task<void> ClusterWatch::run() {
  co_await vfs_.attach();
  attached_ = true;
  KJ_REQUIRE(!env_.network.trust()->isRestricted(),
             "a restricted client cannot reach the tokens, so it cannot be a gateway; join with an "
             "invitation from `dfs invite client` without restrictions");
  for (bool there = true;;) {
    auto answer = co_await vfs_.statfs();
    if (answer.ok() && !there) KJ_LOG(INFO, "the name server answers again");
    if (!answer.ok() && there) KJ_LOG(WARNING, "the name server does not answer; requests get 503");
    there = answer.ok();
    if (there) heardMs_ = env_.clock.bootMs();
    heard_.wake();
    co_await env_.clock.sleep(kAskEveryMs);
  }
}

bool ClusterWatch::ready() const {
  return attached_ && env_.clock.bootMs() - heardMs_ < kAwayAfterMs;
}

Task<void> ClusterWatch::whenReady() {
  while (!ready()) {
    auto awayMs = env_.clock.bootMs() - heardMs_;
    if (awayMs >= patienceMs_) refuseAway();
    auto over = env_.clock.sleep(patienceMs_ - awayMs);
    co_await heard_.next().exclusiveJoin(kj::mv(over));
  }
}

template <typename T>
Task<T> ClusterWatch::ask(kj::Function<kj::Promise<T>(schema::Admin::Client)> question) {
  auto asked =
      kj::Promise<capnp::Capability::Client>(admin_.reach(kElectionMs))
          .then([&question](capnp::Capability::Client door) {
            return question(door.castAs<schema::NameDoor>().adminRequest().send().getAdmin());
          });
  auto answer = co_await attempt(withTimeout(env_, kStatusMs, kj::mv(asked)));
  KJ_IF_MAYBE(value, answer.value) co_return kj::mv(*value);
  admin_.disconnect();
  refuseAway();
}

Task<std::string> ClusterWatch::status() {
  auto question = [](schema::Admin::Client admin) {
    return admin.statusRequest().send().then(kJsonOfAnswer);
  };
  return ask<std::string>(kj::mv(question));
}

Task<std::string> ClusterWatch::load() {
  auto question = [](schema::Admin::Client admin) {
    return admin.loadRequest().send().then(kJsonOfAnswer);
  };
  return ask<std::string>(kj::mv(question));
}

Task<ClusterWatch::LockPage> ClusterWatch::locks(uint64_t aboveIno) {
  auto question = [aboveIno](schema::Admin::Client admin) {
    auto request = admin.locksRequest();
    request.setAbove(aboveIno);
    return request.send().then([](auto&& answer) {
      return LockPage{listedLocks(answer.getLocks()),
                      answer.getAtEnd() || answer.getLocks().size() == 0};
    });
  };
  return ask<LockPage>(kj::mv(question));
}

Task<void> ClusterWatch::sampleTraffic() {
  for (;;) {
    while (!ready()) co_await heard_.next();
    auto report = co_await attempt<std::string>(status());
    KJ_IF_MAYBE(json, report.value) traffic_.add(*json, env_.clock.bootMs());
    co_await env_.clock.timer().afterDelay(page::kTrafficStepSec * kj::SECONDS);
  }
}

}  // namespace dfs::gateway
