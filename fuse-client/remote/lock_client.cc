#include "fuse-client/remote/lock_client.h"

namespace dfs {

template <typename Results>
Task<kj::Maybe<Errno>> LockClient::outcomeOf(capnp::RemotePromise<Results> call) {
  auto number = session_.connection();
  auto era = session_.era();
  session_.countCall();
  // It may wait for long, and is not to wait for an answer to a session or a connection that is over.
  using Response = capnp::Response<Results>;
  auto over = session_.whenDisconnected(number).then([]() -> kj::Promise<Response> {
    return KJ_EXCEPTION(DISCONNECTED, "the connection or the session has gone");
  });
  kj::Promise<Response> sent = kj::mv(call);
  auto tried = co_await attempt(sent.exclusiveJoin(kj::mv(over)));
  KJ_IF_MAYBE(failure, tried.failure) {
    if (!mayRetry(*failure)) {
      KJ_LOG(ERROR, "the name server cannot answer about a lock", *failure);
      co_return errnoOf(*failure);
    }
    if (failure->getType() == kj::Exception::Type::DISCONNECTED) session_.disconnect(number);
    co_return nullptr;
  }
  auto err = KJ_ASSERT_NONNULL(tried.value).getErr();
  if (err == Errno::NOT_LEADER) session_.disconnect(number);
  if (err == Errno::NOT_LEADER || err == Errno::OVERLOADED) co_return nullptr;
  if (err == Errno::STALE || err == Errno::NOT_LIVE) {
    co_await session_.renewal();  // S7
    if (era != session_.era()) co_return nullptr;
  }
  // An answer on a connection that is given up by now may contradict the claims made since.
  if (!session_.attached() || number != session_.connection()) co_return nullptr;
  co_return err;
}

Task<kj::Maybe<Errno>> LockClient::lock(FileLock lock, bool wait, uint64_t ticket) {
  auto request = KJ_ASSERT_NONNULL(session_.server()).lockRequest();
  toWire(lock, request.initLock());
  request.setWait(wait);
  request.setTicket(ticket);
  return outcomeOf(request.send());
}

Task<kj::Maybe<Errno>> LockClient::delegate(InodeId ino) {
  auto request = KJ_ASSERT_NONNULL(session_.server()).delegateLocksRequest();
  request.setIno(ino.value);
  return outcomeOf(request.send());
}

Task<kj::Maybe<Errno>> LockClient::giveBack(InodeId ino, const std::vector<FileLock>& held) {
  auto request = KJ_ASSERT_NONNULL(session_.server()).returnLocksRequest();
  request.setIno(ino.value);
  auto list = request.initLocks(static_cast<uint32_t>(held.size()));
  for (uint32_t i = 0; i < list.size(); ++i) toWire(held[i], list[i]);
  return outcomeOf(request.send());
}

void LockClient::cancel(uint64_t ticket) {
  KJ_IF_MAYBE(client, session_.server()) {
    auto request = client->cancelLockRequest();
    request.setTicket(ticket);
    // If it does not arrive, the connection goes, and the wait with it.
    tasks_.add(request.send().ignoreResult().catch_([](kj::Exception&&) {}));
  }
}

}  // namespace dfs
