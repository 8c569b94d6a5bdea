#include "fuse-client/meta/statfs_cache.h"

#include <algorithm>
#include <cstddef>

namespace dfs {
namespace {

constexpr uint64_t kStatfsLifeMsMax = 1'000;
constexpr uint64_t kStatfsQuietShare = 4;
constexpr size_t kStatfsEntriesMax = 64;

}  // namespace

bool StatfsCache::isCurrent(const Entry& entry) {
  return entry.changes == session_.changes() && session_.hasCacheRightFrom(entry.connection) &&
         session_.clock().bootMs() < entry.untilMs;
}

Task<Outcome<FsStat>> StatfsCache::get(InodeId ino) {
  if (auto found = entries_.find(ino); found != entries_.end() && isCurrent(found->second))
    co_return found->second.stat;
  auto nowMs = session_.clock().bootMs();
  auto lifeMs = std::min(kStatfsLifeMsMax, (nowMs - session_.lastChangeMs()) / kStatfsQuietShare);
  Entry entry{{}, session_.connection(), session_.changes(), nowMs + lifeMs};
  auto stat = co_await metadata_.statfs(ino);
  if (stat.ok() && kernel_.caches() != nullptr && isCurrent(entry)) {
    if (entries_.size() >= kStatfsEntriesMax) entries_.clear();
    entry.stat = *stat;
    entries_.insert_or_assign(ino, entry);
  }
  co_return kj::mv(stat);
}

}  // namespace dfs
