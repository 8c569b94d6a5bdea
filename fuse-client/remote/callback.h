#pragma once
// What the name server calls on a client. Only invalidations of caches and reports wait; a recall is answered at once (G5).
//
// Thread: the loop's. Owner: the connection that it was passed on. One for each attach: calls through one whose session has ended do
// nothing (G1).

#include "fuse-client/remote/session.h"

namespace dfs {

class Session::CallbackServer final : public schema::Callback::Server {
 public:
  explicit CallbackServer(Session& session)
      : session_(session), era_(session.era_), attachTry_(session.attachTries_) {}

  kj::Promise<void> recall(RecallContext context) override;
  kj::Promise<void> stillUsed(StillUsedContext context) override;
  kj::Promise<void> viewChanged(ViewChangedContext context) override;
  kj::Promise<void> drop(DropContext context) override;
  kj::Promise<void> accessed(AccessedContext context) override;
  kj::Promise<void> breakLocks(BreakLocksContext context) override;
  kj::Promise<void> recallLocks(RecallLocksContext context) override;
  kj::Promise<void> report(ReportContext context) override;
  kj::Promise<void> watchedChanged(WatchedChangedContext context) override;
  kj::Promise<void> prepareHandover(PrepareHandoverContext context) override;

 private:
  bool isCurrent() const { return era_ == session_.era_ && !session_.ending_; }

  Session& session_;
  const uint64_t era_;
  const uint64_t attachTry_;
};

}  // namespace dfs
