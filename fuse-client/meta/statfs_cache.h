#pragma once
// Caches recent replies to statfs by inode, for programs that ask in a loop (M12).
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. No reply is served that was requested before this mount's last change or over an earlier
//      connection. None is served without the right to answer from the metadata cache (M2).
//   2. A reply lasts for a quarter of the time from that change to its request, and at most a
//      second. So the delayed effects of a change, such as freed space, show almost as soon as
//      without the cache.

#include "common/async/task.h"
#include "common/base/ids.h"
#include "common/base/outcome.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/vfs/vfs.h"

#include <cstdint>
#include <map>

namespace dfs {

class StatfsCache {
 public:
  StatfsCache(Session& session, KernelCache& kernel, MetadataClient& metadata)
      : session_(session), kernel_(kernel), metadata_(metadata) {}
  KJ_DISALLOW_COPY(StatfsCache);

  Task<Outcome<FsStat>> get(InodeId ino);
  // Works like MetadataClient::statfs(). Without a kernel it always asks the name server, because
  // gateways and commands base decisions on the reply.

 private:
  struct Entry {
    FsStat stat;
    uint64_t connection;  // Session::connection() before the request.
    uint64_t changes;     // Session::changes() before the request.
    uint64_t untilMs;     // In bootMs.
  };

  bool isCurrent(const Entry& entry);

  Session& session_;
  KernelCache& kernel_;
  MetadataClient& metadata_;
  std::map<InodeId, Entry> entries_;
};

}  // namespace dfs
