#include "fuse-client/remote/predecessors.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "fuse-client/vfs/state_transfer.h"

#include <algorithm>

namespace dfs {

void Predecessors::addHolder(SessionId own) {
  if (std::ranges::count(holders_, own.value) == 0) holders_.push_back(own.value);
}

Task<Errno> Predecessors::takeOver(schema::Session::Client own, SessionId id,
                                   SessionListener& listener) {
  auto others = holders_;
  std::erase(others, id.value);
  auto request = own.takeOverRequest();
  fillNumbers(request.initSessions(others.size()), others);
  listener.addInheritedWork(request);
  kj::Promise<capnp::Response<schema::Session::TakeOverResults>> sent = request.send();
  auto answer = co_await withTimeout(env_, kSessionLeaseMs, kj::mv(sent));
  if (answer.getErr() == Errno::OK) listener.tookOver(answer);
  co_return answer.getErr() == Errno::INVAL ? Errno::STALE : answer.getErr();
}

void Predecessors::takeoverFailed(SessionId own) {
  if (awaitTakeover()) unended_.push_back(own.value);
  holders_.clear();
}

Task<bool> Predecessors::endAll(schema::NameServer::Client server) {
  for (; !unended_.empty(); unended_.pop_back()) {
    auto request = server.diedRequest();
    request.setSession(unended_.back());
    kj::Promise<capnp::Response<schema::NameServer::DiedResults>> sent = request.send();
    auto answer = co_await withTimeout(env_, kSessionLeaseMs / 2, kj::mv(sent));
    if (answer.getErr() != Errno::OK && answer.getErr() != Errno::STALE) co_return false;
  }
  co_return true;
}

void Predecessors::save(SessionId own, schema::ClientState::SessionState::Builder to) const {
  fillNumbers(to.initCrashed(unended_.size()), unended_);
  auto holders = awaitTakeover() ? holders_ : std::vector{own.value};
  fillNumbers(to.initPredecessors(holders.size()), holders);
}

void Predecessors::restore(schema::ClientState::SessionState::Reader from) {
  for (auto id : from.getCrashed()) unended_.push_back(id);
  if (!any()) return;
  for (auto id : from.getPredecessors()) holders_.push_back(id);
}

}  // namespace dfs
