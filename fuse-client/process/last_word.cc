#include "fuse-client/process/last_word.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "common/host/real_env.h"

#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/namespace.capnp.h>

namespace dfs {
namespace {

Task<void> tell(Env* env, std::vector<std::string> nameservers, GroupMemory memory, SessionId session) {
  LeaderLink peer(*env, kj::mv(nameservers), kj::mv(memory));
  Backoff backoff(*env, 20, 1'000);
  for (;;) {
    auto door = co_await peer.connected();
    auto request = door.castAs<schema::NameDoor>().nameServerRequest().send().getNameServer().diedRequest();
    request.setSession(session.value);
    kj::Promise<capnp::Response<schema::NameServer::DiedResults>> sent = request.send();
    auto tried = co_await attempt(kj::mv(sent));
    KJ_IF_MAYBE(answer, tried.value) {
      if (answer->getErr() != Errno::NOT_LEADER) co_return;
    }
    KJ_IF_MAYBE(e, tried.failure) {
      if (!mayRetry(*e)) co_return;
    }
    peer.disconnect();
    co_await backoff.wait();
  }
}

}  // namespace

void tellDeath(SessionId session, const std::vector<std::string>& nameservers, GroupMemory memory) {
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  kj::Promise<void> told = tell(&real.env, nameservers, kj::mv(memory), session);
  withTimeout(real.env, kSessionLeaseMs, kj::mv(told)).wait(io.waitScope);
}

}  // namespace dfs
