#pragma once
// The change feed's calls: subscribers wait for changes, and writers learn what is watched (I1 to
// I5).
//
// Thread: the loop's. Owner: Sessions, for one term.
// Invariant: the service keeps one bounded subscription for each session, and queues no changes for
// any subscriber.

#include "nameserver/meta/changes/change_reader.h"
#include "nameserver/session/base/grace_period.h"

#include <map>

namespace dfs {

class ChangeService final : private SessionObserver {
 public:
  ChangeService(Clock& clock, Queries& queries, Replicator& replicator, ChangeLog& log,
                SessionTable& sessions, GracePeriod& grace);
  KJ_DISALLOW_COPY(ChangeService);

  using Rpc = schema::Session;
  Task<Errno> changes(CallOrigin caller, Rpc::ChangesParams::Reader params,
                      Rpc::ChangesResults::Builder results);
  Task<Errno> watched(CallOrigin caller, Rpc::WatchedParams::Reader params,
                      Rpc::WatchedResults::Builder results);
  bool hasWatchers() const { return !subscriptions_.empty(); }
  Task<void> announce();
  // Notifies all clients whenever the result of watched() changes. The owner runs this once.

 private:
  void sessionEnded(SessionId id, bool clean) override { subscribe(id, {}); }
  void subscribe(SessionId id, const Subscription& subscription);
  bool knows(const ChangeCursor& cursor);

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  ChangeLog& log_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  std::map<SessionId, Subscription> subscriptions_;  // Has no empty subscription.
  bool isAnnounced_ = true;
  Signal subscribed_;
};

}  // namespace dfs
