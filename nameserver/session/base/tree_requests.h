#pragma once
// The checks that the calls about quotas and snapshots share: who is asking, and about which
// directory.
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

  static constexpr size_t kListedPerCall = 256;
  // This many entries fit in a frame with their paths.

  bool isAdministrator(const TreeClient& client, schema::Credentials::Reader user);
  size_t nameServers() { return replicator_.status().members; }
  Errno checkDirectory(InodeId ino);
  // Fails with STALE or NOT_DIR, or with NO_ENT if the directory was removed.

  std::optional<std::string> pathTo(InodeId directory, InodeId from, const TreeClient& client,
                                    schema::Credentials::Reader user);
  // Returns the path from `from` to `directory`, such as "a/b". Returns nothing if the directory
  // does not lie below `from` and within the client's subtree, or if the user cannot list the
  // directories in between.

  Task<Errno> propose(CommandMessage command);

 private:
  Queries& queries_;
  Replicator& replicator_;
};

}  // namespace dfs
