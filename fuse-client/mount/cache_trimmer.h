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

inline constexpr char kTrimCache[] = "--trim-cache";    // the first argument of dfs-mount
inline constexpr char kTrimCaches[] = "--trim-caches";  // likewise
inline constexpr char kCacheDirectoryPrefix[] = "dfs-cache-";

void trimCache(const std::string& directory);
// Removes the least recently used segments until the disk has its free share. Failures are ignored.

void startCacheTrimmer(const std::string& directory);
// Does nothing if one runs already. It runs this program, which must be dfs-mount. Throws if that fails.

int runCacheTrimmer(const std::string& directory);  // in that process; returns its exit code

[[noreturn]] void trimCachesIn(const std::string& parent);
// Watches each cache in that directory, and each link to one.

}  // namespace dfs
