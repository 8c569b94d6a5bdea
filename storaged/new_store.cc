#include "storaged/new_store.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/view.h"
#include "common/host/launch.h"
#include "common/net/trust.h"
#include "storaged/block/block_store.h"

#include <rpc-schema/cluster.capnp.h>

#include <algorithm>
#include <set>

namespace dfs {
namespace {

constexpr uint64_t kAnswerMs = 2'000;  // then the directory is looked at again

bool wasHere(Env& env, const NodeInfo& store, const NewStoreQuestion& question) {
  auto* trust = env.network.trust();
  if (store.machine && trust != nullptr && store.machine == trust->self()) return true;
  return std::ranges::find_first_of(store.addresses, question.addresses) != store.addresses.end();
}

Task<Errno> askLeader(Env* env, LeaderLink* nameserver, NewStoreQuestion question) {
  auto door = co_await nameserver->connected();
  auto registry = door.castAs<schema::NameDoor>().registryRequest().send().getRegistry();
  std::set<std::string> hosts{question.host};
  if (question.mayBeRenamed) {
    auto answer = co_await registry.viewRequest().send();
    if (answer.getErr() != Errno::OK) co_return answer.getErr();
    for (auto& [id, store] : fromWire(answer.getView()).nodes) {
      if (store.name == question.name && wasHere(*env, store, question)) hosts.insert(store.host);
    }
  }
  for (auto& host : hosts) {
    auto request = registry.newStoreRequest();
    request.setName(question.name);
    request.setHost(host);
    request.setWord(question.word);
    auto answer = co_await request.send();
    if (answer.getErr() != Errno::OK) co_return answer.getErr();
  }
  co_return Errno::OK;
}

}  // namespace

Task<NewStore> mayBeginStore(Env& env, NewStoreQuestion question) {
  auto identity = co_await readIdentity(env);
  if (identity != nullptr) co_return NewStore::MAY_BEGIN;
  auto told = co_await env.disk.remove(kNewStoreWord);
  if (told == Errno::OK) co_return NewStore::MAY_BEGIN;

  LeaderLink nameserver(env, question.nameservers);
  kj::Promise<Errno> asked = askLeader(&env, &nameserver, kj::mv(question));
  auto answer = co_await attempt(withTimeout(env, kAnswerMs, kj::mv(asked)));
  KJ_IF_MAYBE(err, answer.value) {
    if (*err == Errno::OK) co_return NewStore::MAY_BEGIN;
    co_return *err == Errno::EXIST ? NewStore::IS_KNOWN : NewStore::NO_ANSWER;
  }
  co_return NewStore::NO_ANSWER;
}

}  // namespace dfs
