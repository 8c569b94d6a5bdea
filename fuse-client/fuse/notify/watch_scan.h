#pragma once
// Finds the inotify watches on one mount, in /proc/PID/fdinfo of the processes that this process
// may inspect (I6).
//
// Thread: any but the loop's. A scan takes about 10 us for each descriptor on the machine, and
// causes no FUSE request.

#include <cstdint>
#include <string_view>
#include <unordered_map>

namespace dfs {

using WatchMasks = std::unordered_map<uint64_t, uint32_t>;
// Maps each FUSE node to the IN_ bits that any of its watches wants.

struct WatchScan {
  WatchMasks masks;
  uint64_t cpuNs = 0;  // The CPU time that the scan took.
};

WatchScan scanWatches(uint32_t major, uint32_t minor);
void addWatchesIn(std::string_view fdinfo, uint32_t major, uint32_t minor, WatchMasks& masks);

}  // namespace dfs
