#include "tools/gateway/routes/usage.h"

#include "common/text/size_text.h"
#include "tools/gateway/state/uploads.h"

namespace dfs::gateway {
namespace {

// A failed upload or a deleted file still counts for half a second after it is closed.
constexpr uint32_t kRoomTries = 5;
constexpr uint64_t kRoomRetryMs = 250;

Task<Usage> currentSize(Call& call, HeldInode inode) {
  // A lower bound where a tree's total is unknown.
  Usage own{inode->allocated, 1};
  if (!inode.isDirectory() || call.tree.isPast(*inode)) co_return own;
  auto below = co_await call.tree.vfs().quotas().usage(inode->ino, Quotas::Freshness::CURRENT);
  co_return below.ok() ? own + below->used : own;
}

}  // namespace

page::TreeUsage treeUsageOf(const DirectoryUsage& usage) {
  return {{usage.used.bytes, usage.limit.bytes}, {usage.used.inodes, usage.limit.inodes}};
}

Task<std::optional<page::TreeUsage>> usageOf(Call& call, InodeId directory) {
  auto usage = co_await call.tree.vfs().quotas().usage(directory, Quotas::Freshness::COMMITTED);
  if (usage.err() == Errno::IO) refuse(Errno::IO);
  if (!usage.ok() || !usage->complete) co_return std::nullopt;
  co_return treeUsageOf(*usage);
}

Task<std::optional<FsStat>> quotaOver(Call& call, InodeId directory) {
  auto space = co_await must(call.tree.vfs().statfs(directory));
  co_return space.quota ? std::optional(space) : std::nullopt;
}

Task<bool> crossesQuota(Call& call, InodeId directory, InodeId other) {
  auto here = co_await must(call.tree.vfs().statfs(directory));
  auto there = co_await must(call.tree.vfs().statfs(other));
  co_return here.quota != there.quota;
}

Task<void> checkRoom(Call& call, FsStat quota, Usage needed, Usage pending) {
  Usage room;
  for (uint32_t tries = 1;; ++tries) {
    room = Usage{quota.bytesFree + quota.bytesPast, quota.inodesFree}.less(pending);
    if (room.covers(needed)) co_return;
    if (tries == kRoomTries || needed.bytes > quota.bytes) break;
    co_await call.tree.host().env().clock.sleep(kRoomRetryMs);
    quota = co_await must(call.tree.vfs().statfs(quota.quota));
  }
  auto amount = [ofBytes = needed.bytes > room.bytes](Usage usage) {
    return ofBytes ? sizeText(static_cast<double>(usage.bytes))
                   : counted(usage.inodes, "file", "files");
  };
  refuse(507, refusalOf(Errno::QUOTA).sentence + " (needed: " + amount(needed) +
                  ", available: " + amount(room) +
                  (pending.isZero() ? ")" : ", unfinished uploads: " + amount(pending) + ")"));
}

Task<std::optional<Turn>> reserveRoom(Call& call, InodeId quota, Usage needed) {
  if (!quota) co_return std::nullopt;
  auto turn = co_await call.turn({"quota " + std::to_string(quota.value)});
  auto space = co_await call.tree.vfs().statfs(quota);
  if (space.err() == Errno::STALE || (space.ok() && !space->quota)) co_return std::nullopt;
  auto pending = co_await pendingUploads(call.services.state, quota);
  co_await checkRoom(call, must(kj::mv(space)), needed, pending);
  co_return kj::mv(turn);
}

Task<void> checkRoomForCopy(Call& call, HeldInode from, Spot to) {
  auto quota = co_await quotaOver(call, to.directory->ino);
  if (!quota) co_return;
  auto needed = co_await currentSize(call, from);
  Usage freed;
  if (to.inode) freed = co_await currentSize(call, *to.inode);
  co_await checkRoom(call, *quota, needed.less(freed));
}

}  // namespace dfs::gateway
