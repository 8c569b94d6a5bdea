#pragma once
// The checks that the calls about quotas and snapshots share: who is asking, and about which directory.
//
// Thread: the loop's. Owner: Sessions, for one term.

#include "common/async/task.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"

#include <rpc-schema/namespace.capnp.h>

namespace dfs {

struct TreeClient {
  SessionId session;
  std::optional<Restrictions> restrictions;
};

class TreeRequests {
 public:
  TreeRequests(Queries& queries, Replicator& replicator)
      : queries_(queries), replicator_(replicator) {}
  KJ_DISALLOW_COPY(TreeRequests);

  static constexpr size_t kListedPerCall = 256;  // with their paths they fit in a frame

  bool isAdministrator(const TreeClient& client, schema::Credentials::Reader user);
  size_t nameServers() { return replicator_.status().members; }
  Errno checkDirectory(InodeId ino);  // STALE, NOT_DIR; NO_ENT: it was removed
  std::optional<std::string> pathTo(InodeId directory, InodeId from, const TreeClient& client,
                                    schema::Credentials::Reader user);
  // "a/b". None: it does not lie below, or the user cannot list the directories above it.
  Task<Errno> propose(CommandMessage command);

 private:
  Queries& queries_;
  Replicator& replicator_;
};

}  // namespace dfs
