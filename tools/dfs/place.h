#pragma once
// Parses places in a cluster, and times, as people write them on a command line. It sends no
// request to any mount.
//
// Thread: main's.

#include <optional>

#include "common/base/ids.h"
#include "common/program/finder.h"

namespace dfs {

struct Place {
  std::vector<std::string> nameservers;
  std::string path;        // Relative to `subdir`.
  std::string subdir;      // The directory of the cluster that the mount shows.
  uint64_t device = 0;     // The mount's device number. Zero if the place was not named by a mount.
  std::string bound = {};  // For a bind mount, the directory of the original mount that it shows.
  uint64_t top = 0;        // The mount's Vfs::top(), from which `subdir` counts. Zero if not known.
  uint32_t owner = 0;      // The uid of the user who has mounted it.
};

inline constexpr const char* kPlaceForms =
    "A PLACE is HOST:PORT:/PATH, a path inside a mount, or, with --nameserver,\n"
    "--root or nameserver in /etc/dfs/client.toml, a path from the cluster's root.\n";

Place placeIn(const Where& where, const std::string& given, bool change);
// Throws (usage) if `given` has none of kPlaceForms. Throws (denied) if `change` is set and the
// place is in a read-only mount.

std::string defaultPlace(const Where& where);  // Returns "." inside a mount, else "/".
Time timeCalled(const std::string& word);  // Throws (usage) unless `word` has one of kTimeForms.
std::optional<uint64_t> durationCalled(const char* option, const std::string& word);
// Works like parseDuration(), and prints a warning if `word` has no unit.

uint32_t userCalled(const std::string& word);  // Takes a name or a uid. Throws (not found).
uint32_t intervalCalled(const std::string& word);
// Returns seconds. Throws (usage) if `word` has no unit.

bool isSnapshotName(const std::string& word);
// Returns true if `word` is a valid file name that does not parse as a time or an age.

std::string stateCalled(const std::string& word);
// Returns the name in `.snap` for a time, an age or a snapshot. Throws (usage) if `word` can be
// none of these.

inline constexpr const char* kAtHelp =
    "Use the state at this time (2026-01-31T12:00, an age like 2h, or yesterday) or in this "
    "snapshot";

bool inOneCluster(const Place& a, const Place& b);
// If the places list different name servers, it asks both clusters for their identity. It is
// defined in status.cc. REQUIRES: this thread has no event loop yet.

}  // namespace dfs
