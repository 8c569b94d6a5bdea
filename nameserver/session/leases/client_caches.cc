#include "nameserver/session/leases/client_caches.h"

namespace dfs {

ClientCaches::ClientCaches(Env& env, SessionTable& sessions, LeaseTable& leases)
    : env_(env),
      sessions_(sessions),
      leases_(leases),
      watches_(env, [this](SessionId id, uint64_t count, const std::vector<InodeId>& inos) {
        return invalidate(id, count, inos);
      }) {
  sessions.observe(*this);
}

bool ClientCaches::allowAttributes(SessionId id, const InodeAttr& attr) {
  // A lease holder changes its file without invalidations.
  auto holder = leases_.holder(attr.ino);
  return attr.settled && (!holder || holder == id) && watches_.mayKeep(id, attr.ino);
}

void ClientCaches::allowNames(SessionId id, InodeId directory, schema::Keep::Builder keep) {
  keep.setCount(watches_.count(id));
  keep.setName(directory && watches_.mayKeep(id, directory));
}

kj::Promise<void> ClientCaches::invalidate(SessionId id, uint64_t count,
                                           const std::vector<InodeId>& inos) {
  auto callback = sessions_.callbackOf(id);
  if (callback == nullptr) return kj::NEVER_DONE;
  auto request = callback->dropRequest();
  request.setCount(count);
  auto list = request.initInos(inos.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, inos[i].value);
  // The RPC outlives its waiter, because a cancelled call may never arrive.
  auto pair = kj::newPromiseAndFulfiller<void>();
  sessions_.sendHint(request.send().ignoreResult().then(
      [done = kj::mv(pair.fulfiller)]() mutable { done->fulfill(); }));
  return kj::mv(pair.promise);
}

kj::Promise<void> ClientCaches::prepareHandover() {
  kj::Vector<kj::Promise<void>> answers;
  for (auto& [id, session] : sessions_.all()) {
    KJ_IF_MAYBE(callback, session.callback) {
      answers.add(
          callback->prepareHandoverRequest().send().ignoreResult().catch_([](kj::Exception&&) {}));
    }
  }
  return kj::joinPromises(answers.releaseAsArray())
      .exclusiveJoin(env_.clock.timer().afterDelay(kKernelMs * kj::MILLISECONDS));
}

}  // namespace dfs
