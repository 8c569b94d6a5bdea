#pragma once
// Users' names for display, and the uids of names that an administrator types. They come from this
// machine's user database and from the tokens, which take precedence on a machine without the
// site's accounts.
//
// Thread: the loop's. Owner: the gateway. The object outlives its promises, which may be dropped.
// Invariant: a user database that hangs delays a call by five seconds at most, and never the loop.

#include "tools/gateway/state/logins.h"

#include <set>

namespace dfs::gateway {

using NamesByUid = std::map<uint32_t, std::string>;

std::string nameOrUid(const NamesByUid& names, uint32_t uid);  // "alice", or "uid 1000"

class UserNames {
 public:
  UserNames(Clock& clock, const Logins& logins) : clock_(clock), logins_(logins) {}

  Task<NamesByUid> of(std::set<uint32_t> uids);  // Omits the uids that have no name.
  Task<uint32_t> uidOf(std::string nameOrNumber);
  // Refuses with 400 for an unknown user, and with 503 if the user database does not answer.

 private:
  template <typename T> kj::Promise<std::optional<T>> ask(kj::Function<T()> lookup);
  // Returns nothing if there is no answer in time.

  Clock& clock_;
  const Logins& logins_;
  size_t pending_ = 0;
  WorkerPool thread_{1, "dfs-user-names"};
  BackgroundTasks lookups_{"cannot look up a user"};
  // Keeps lookups running to their end, because cancelling one would block the loop.
};

}  // namespace dfs::gateway
