#pragma once
// Recent answers to statfs, by inode, for programs that ask in a loop (M12).
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. No answer is served that was requested before this mount's last change, or through another attach, or without the right of M2.
//   2. An answer lasts for a quarter of the time from that change to its request, and at most a second. So the effects that follow a
//      change later, such as freed space, show almost as soon as without the cache.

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
  // As MetadataClient::statfs. Without a kernel it always asks: gateways and commands base decisions on the answer.

 private:
  struct Entry {
    FsStat stat;
    uint64_t connection;  // these two as the Session had them before the request
    uint64_t changes;
    uint64_t untilMs;  // bootMs
  };

  bool isCurrent(const Entry& entry);

  Session& session_;
  KernelCache& kernel_;
  MetadataClient& metadata_;
  std::map<InodeId, Entry> entries_;
};

}  // namespace dfs
