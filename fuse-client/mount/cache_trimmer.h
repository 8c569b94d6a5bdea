#pragma once
// Shrinks disk caches when other programs fill their disk (M15), also while no mount uses them.
//
// A mount starts a trimmer for its cache. That process outlives the mount, and ends when the cache
// is empty or gone. After a reboot, dfs-cache-trimmer.service does the same for root's caches.
//
// Thread: any; the calls block.
// Invariants:
//   1. A trimmer removes only segments, and only in directories of its own user.
//   2. It keeps nothing open on the cache's disk, so that disk can be unmounted.

#include <string>

namespace dfs {

inline constexpr char kTrimCache[] = "--trim-cache";    // A first argument of dfs-mount.
inline constexpr char kTrimCaches[] = "--trim-caches";  // Another first argument.
inline constexpr char kCacheDirectoryPrefix[] = "dfs-cache-";

void trimCache(const std::string& directory);
// Removes the least recently used segments until the disk has its free share. Failures are ignored.

void startCacheTrimmer(const std::string& directory);
// Starts a trimmer unless one is running. It executes this program, which must be dfs-mount, and
// throws if that fails.

int runCacheTrimmer(const std::string& directory);
// The main function of the trimmer's process. Returns its exit code.

[[noreturn]] void trimCachesIn(const std::string& parent);
// Trims each cache in that directory, and each cache to which a link there leads, for ever.

}  // namespace dfs
