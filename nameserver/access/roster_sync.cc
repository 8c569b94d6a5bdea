#include "nameserver/access/roster_sync.h"

#include "common/net/trust.h"
#include "nameserver/meta/access.h"

namespace dfs {
namespace {

constexpr uint64_t kRosterPollMs = 100;

}  // namespace

RosterSync::RosterSync(Env& env, Queries& queries) : env_(env), queries_(queries) {
  if (env.network.trust() == nullptr) return;
  update();
  polling_ = kj::Promise<void>(poll()).eagerlyEvaluate([](kj::Exception&& e) {
    KJ_LOG(ERROR, "this name server no longer follows the list of machines", e);
  });
}

void RosterSync::update() {
  auto* trust = env_.network.trust();
  if (trust == nullptr) return;
  KJ_IF_MAYBE(cluster, queries_.cluster()) trust->useCluster(cluster->uuid);
  auto tables = queries_.access();
  if (auto version = tables.record().version; std::exchange(version_, version) == version) return;
  trust->setRoster(tables.roster());
  if (auto authority = tables.authority()) trust->setAuthority(*authority);
}

Task<void> RosterSync::poll() {
  for (;;) {
    co_await env_.clock.sleep(kRosterPollMs);
    update();
  }
}

}  // namespace dfs
