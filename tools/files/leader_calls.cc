#include "tools/files/leader_calls.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint64_t kLeaderAnswerMs = 20'000;
constexpr int kLeaderTries = 3;

}  // namespace

Task<void> LeaderCalls::failWhenSilent(schema::Admin::Client admin) {
  for (;;) {
    co_await env_.clock.timer().afterDelay(kj::SECONDS);
    co_await withTimeout(env_, kLeaderAnswerMs, admin.resolveRequest().send().ignoreResult());
  }
}

Task<void> LeaderCalls::callLeader(Call& call) {
  auto door = co_await withTimeout(env_, kLeaderAnswerMs, link_.connected());
  auto admin = door.castAs<schema::NameDoor>().adminRequest().send().getAdmin();
  co_await call(admin).exclusiveJoin(failWhenSilent(admin));
}

Task<void> LeaderCalls::acrossFailovers(Call call) {
  for (int tries = 1;; ++tries) {
    auto failure = co_await attempt(kj::Promise<void>(callLeader(call)));
    if (failure == nullptr) co_return;
    auto& reason = KJ_ASSERT_NONNULL(failure);
    if (exitCodeOf(reason) != kExitUnreachable || tries == kLeaderTries)
      kj::throwFatalException(kj::mv(reason));
    link_.disconnect();
    co_await env_.clock.timer().afterDelay(kj::SECONDS);
  }
}

Task<void> LeaderCalls::backUp() {
  return acrossFailovers([](schema::Admin::Client admin) {
    return admin.backUpRequest().send().then([](auto&& answer) {
      if (answer.getErr() != Errno::OK) failCommand(kExitFailed, answer.getText());
    });
  });
}

Task<void> LeaderCalls::look(Overview& into) {
  return acrossFailovers([&into](schema::Admin::Client admin) {
    auto view = admin.viewRequest().send().then(
        [&into](auto&& answer) { into.view = fromWire(answer.getView()); });
    auto report = admin.statusRequest().send().then([&into](auto&& answer) {
      into.status = status::parse<status::Cluster>(answer.getJson().cStr());
    });
    return kj::joinPromises(kj::arr(kj::mv(view), kj::mv(report)));
  });
}

}  // namespace dfs
