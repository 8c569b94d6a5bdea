#pragma once
// Finds the inotify watches on one mount, in /proc/PID/fdinfo of the processes that this one may inspect (I6).
//
// Thread: any but the loop's; it takes about 10 us for each descriptor of the machine, and sends no request.

#include <cstdint>
#include <string_view>
#include <unordered_map>

namespace dfs {

using WatchMasks =
    std::unordered_map<uint64_t, uint32_t>;  // by FUSE node: the IN_ bits that any watch wants

struct WatchScan {
  WatchMasks masks;
  uint64_t cpuNs = 0;  // that it took
};

WatchScan scanWatches(uint32_t major, uint32_t minor);
void addWatchesIn(std::string_view fdinfo, uint32_t major, uint32_t minor, WatchMasks& masks);

}  // namespace dfs
