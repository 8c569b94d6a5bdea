#include "fuse-client/mount/remount_listener.h"

#include "common/async/waiting.h"
#include "common/host/descriptors.h"
#include "common/text/sentence.h"

#include <kj/debug.h>
#include <sys/socket.h>
#include <unistd.h>

#include <climits>

namespace dfs {

RemountListener::RemountListener(kj::AsyncIoContext& io, kj::AutoCloseFd socket, Remount remount)
    : io_(io),
      socket_(kj::mv(socket)),
      remount_(kj::mv(remount)),
      observer_(io.unixEventPort, socket_, kj::UnixEventPort::FdObserver::OBSERVE_READ),
      serving_(kj::evalLater([this]() -> kj::Promise<void> {
                 return serve();
               }).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "this mount can no longer be remounted", e);
      })) {}

void RemountListener::reply(int requester, const std::string& text) {
  send(requester, text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT);  // it may have gone
}

Task<void> RemountListener::serve() {
  for (;;) {
    kj::AutoCloseFd requester(accept4(socket_, nullptr, nullptr, SOCK_CLOEXEC));
    if (requester == nullptr) {
      co_await observer_.whenBecomesReadable();
      continue;
    }
    auto failure = co_await attempt(kj::Promise<void>(serveOne(requester)));
    KJ_IF_MAYBE(e, failure) {
      KJ_LOG(WARNING, "not remounted", *e);
      reply(requester, sentenceOf(*e));
    }
  }
}

Task<void> RemountListener::serveOne(int requester) {
  auto uid = peerUid(requester);
  KJ_REQUIRE(uid == 0 || uid == geteuid(), "only root or the user who mounted it can remount it");
  auto stream = io_.lowLevelProvider->wrapSocketFd(requester);
  auto program = co_await io_.provider->getTimer().timeoutAfter(5 * kj::SECONDS,
                                                                stream->readAllText(PATH_MAX));
  KJ_REQUIRE(program.startsWith("/"), "the program's path is not absolute");
  co_await remount_(program.cStr(), requester);
}

}  // namespace dfs
