#include "fuse-client/remote/callback.h"

namespace dfs {

kj::Promise<void> Session::CallbackServer::recall(RecallContext context) {
  // The grant may have arrived just before, and those who have waited for it come first (G5).
  return kj::evalLast([this, context]() mutable {
    auto params = context.getParams();
    if (isCurrent()) session_.listener_->recall(InodeId(params.getIno()), params.getSequence());
  });
}

kj::Promise<void> Session::CallbackServer::recallLocks(RecallLocksContext context) {
  if (isCurrent()) session_.listener_->recallLocks(InodeId(context.getParams().getIno()));
  return kj::READY_NOW;
}

kj::Promise<void> Session::CallbackServer::breakLocks(BreakLocksContext context) {
  auto holder = fromWire(context.getParams().getHolder());
  if (holder.ok() && isCurrent()) session_.listener_->breakLocks(*holder);
  return kj::READY_NOW;
}

kj::Promise<void> Session::CallbackServer::report(ReportContext context) {
  if (!isCurrent()) return kj::READY_NOW;
  auto params = context.getParams();
  return session_.listener_->report(InodeId(params.getIno()), params.getSequence(),
                                    context.getResults());
}

kj::Promise<void> Session::CallbackServer::stillUsed(StillUsedContext context) {
  // After everything that has already arrived has been seen: an answer to a lookup that came before
  // this call counts as use (G4).
  return kj::evalLast([this, context]() mutable {
    std::vector<InodeId> asked;
    for (auto ino : context.getParams().getInos()) asked.push_back(InodeId(ino));
    std::vector<InodeId> used;
    if (isCurrent()) used = session_.listener_->stillUsed(asked);
    auto list = context.getResults().initUsed(used.size());
    for (size_t i = 0; i < used.size(); ++i) list.set(i, used[i].value);
  });
}

kj::Promise<void> Session::CallbackServer::viewChanged(ViewChangedContext context) {
  // The view is followed by a call that hangs until there is a newer one; nothing more to do.
  return kj::READY_NOW;
}

kj::Promise<void> Session::CallbackServer::drop(DropContext context) {
  if (!isCurrent() || session_.attachTries_ != attachTry_) return kj::READY_NOW;
  return session_.listener_->invalidate(context.getParams(), context.getResults());
}

kj::Promise<void> Session::CallbackServer::accessed(AccessedContext context) {
  if (isCurrent() && session_.attachTries_ == attachTry_)
    session_.listener_->accessed(context.getParams());
  return kj::READY_NOW;
}

kj::Promise<void> Session::CallbackServer::watchedChanged(WatchedChangedContext context) {
  session_.hasWatchers_ = true;
  ++session_.watchedVersion_;
  return kj::READY_NOW;
}

kj::Promise<void> Session::CallbackServer::prepareHandover(PrepareHandoverContext context) {
  if (!isCurrent()) return kj::READY_NOW;
  return session_.listener_->prepareHandover();
}

}  // namespace dfs
