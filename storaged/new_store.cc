#include "storaged/new_store.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "common/host/launch.h"
#include "storaged/block/block_store.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint64_t kAnswerMs = 2'000;  // then the directory is looked at again

Task<NewStore> ask(Env* env, NewStoreQuestion question) {
  auto identity = co_await readIdentity(*env);
  if (identity != nullptr) co_return NewStore::MAY_BEGIN;
  auto told = co_await env->disk.remove(kNewStoreWord);
  if (told == Errno::OK) co_return NewStore::MAY_BEGIN;

  LeaderLink nameserver(*env, question.nameservers);
  auto asked = nameserver.connected().then([&question](capnp::Capability::Client door) {
    auto registry = door.castAs<schema::NameDoor>().registryRequest().send().getRegistry();
    auto request = registry.newStoreRequest();
    request.setName(question.name);
    request.setHost(question.host);
    request.setWord(question.word);
    return request.send().then([](auto answer) { return answer.getErr(); });
  });
  auto answer = co_await attempt(withTimeout(*env, kAnswerMs, kj::mv(asked)));
  KJ_IF_MAYBE(err, answer.value) {
    if (*err == Errno::OK) co_return NewStore::MAY_BEGIN;
    co_return *err == Errno::EXIST ? NewStore::IS_KNOWN : NewStore::NO_ANSWER;
  }
  bool older = KJ_ASSERT_NONNULL(answer.failure).getType() == kj::Exception::Type::UNIMPLEMENTED;
  co_return older ? NewStore::MAY_BEGIN : NewStore::NO_ANSWER;
}

}  // namespace

kj::Promise<NewStore> mayBeginStore(Env& env, NewStoreQuestion question) {
  return ask(&env, kj::mv(question));
}

}  // namespace dfs
