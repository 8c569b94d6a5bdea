#pragma once
// What dfs-mount was asked to do.
//
// Thread: main's, before the loop. Owner: main().

#include "fuse-client/embedded/embedded.h"
#include "fuse-client/mount/mount.h"

#include <string>
#include <vector>

namespace dfs {

inline constexpr uint32_t kCrashesPerMinute = 3;  // by default

struct Arguments {
  MountOptions mount;
  EmbeddedOptions embedded;
  std::vector<std::string> options;  // -o
  bool foreground = false;
  bool remount = false;    // change what is mounted there
  bool sloppy = false;     // unknown options are passed over
  bool checkOnly = false;  // do not mount
  bool verbose = false;
  std::optional<uint32_t> crashesPerMinute;  // that it recovers from, if an option says so
};

}  // namespace dfs
