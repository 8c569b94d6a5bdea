#pragma once
// Places in a cluster, and times, as people name them on a command line. No mount is asked anything.
//
// Thread: main's.

#include <optional>

#include "common/base/ids.h"
#include "common/program/finder.h"

namespace dfs {

struct Place {
  std::vector<std::string> nameservers;
  std::string path;        // below `subdir`
  std::string subdir;      // of a mount: where it begins in the cluster
  uint64_t device = 0;     // of that mount; 0: it was not named by one
  std::string bound = {};  // of a bind mount: where it begins in the original
  uint64_t top = 0;        // as in that mount's note
  uint32_t owner = 0;      // who has mounted it
};

inline constexpr const char* kPlaceForms =
    "A PLACE is HOST:PORT:/PATH, a path inside a mount, or, with --nameserver,\n"
    "--root or nameserver in /etc/dfs/client.toml, a path from the cluster's root.\n";

Place placeIn(const Where& where, const std::string& given, bool change);
// Throws (usage, denied) if it is none of kPlaceForms, or is to be changed in a read-only mount.
std::string defaultPlace(const Where& where);  // "." inside a mount, else the cluster's root
Time timeCalled(const std::string& word);      // throws (usage) unless it is one of kTimeForms
std::optional<uint64_t> durationCalled(const char* option, const std::string& word);
// As parseDuration(), with a warning if it has no unit.
uint32_t userCalled(const std::string& word);      // a name or a uid; throws (not found)
uint32_t intervalCalled(const std::string& word);  // seconds; throws (usage) without a unit
bool isSnapshotName(const std::string& word);      // a file name that is none of these
std::string stateCalled(const std::string& word);
// The name in `.snap` for a time, an age or a snapshot. Throws (usage) if it can be none of these.
inline constexpr const char* kAtHelp =
    "Use the state at this time (2026-01-31T12:00, an age like 2h, or yesterday) or in this "
    "snapshot";

bool inOneCluster(const Place& a, const Place& b);
// Asks both if they name it differently. REQUIRES: this thread has no loop yet. Defined in status.cc.

}  // namespace dfs
