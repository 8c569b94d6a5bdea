#pragma once
// What the calls about quotas and about snapshots have in common: who is asking, and whether the
// metadata has the format for them.
//
// Thread: the loop's. Owner: Sessions, for one term.

#include "common/async/task.h"
#include "common/cluster/versions.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"

#include <rpc-schema/namespace.capnp.h>

#include <functional>

namespace dfs {

struct TreeClient {
  SessionId session;
  std::optional<Restrictions> restrictions;
};

using FormatUpgrade = std::function<kj::Promise<void>(Feature)>;  // GroupManager::finalizeFor()

class TreeRequests {
 public:
  TreeRequests(Queries& queries, Replicator& replicator, FormatUpgrade upgrade)
      : queries_(queries), replicator_(replicator), upgrade_(kj::mv(upgrade)) {}
  KJ_DISALLOW_COPY(TreeRequests);

  static constexpr size_t kListedPerCall = 256;  // with their paths they fit in a frame

  bool isAdministrator(const TreeClient& client, schema::Credentials::Reader user);
  size_t nameServers() { return replicator_.status().members; }
  bool supports(Feature feature);
  Task<Errno> require(Feature feature, bool mayRaise);
  // NOT_SUP.
  Task<Errno> serve(TreeClient client, schema::Session::MetadataFormatParams::Reader params,
                    schema::Session::MetadataFormatResults::Builder results);
  Errno checkDirectory(InodeId ino);  // STALE, NOT_DIR; NO_ENT: it was removed
  std::optional<std::string> pathTo(InodeId directory, InodeId from, const TreeClient& client,
                                    schema::Credentials::Reader user);
  // "a/b". None: it does not lie below, or the user cannot list the directories above it.
  Task<Errno> propose(CommandMessage command);

 private:
  Queries& queries_;
  Replicator& replicator_;
  FormatUpgrade upgrade_;
};

}  // namespace dfs
