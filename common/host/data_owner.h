#pragma once
// Chooses the user that a daemon runs as when root has started it.
//
// Thread: main's, while no other thread works on files.

#include <string>
#include <vector>

namespace dfs {

inline constexpr const char* kUserHelp =
    "When started by root, run as this user for new data; existing data is served as its owner";

struct DaemonPlace {
  std::string user;                    // The owner of new data. Empty means root.
  std::string directory;               // The data directory.
  const char* mark;                    // A file that is in the directory once there is any data.
  std::string logFile;                 // The log file, which is open already, or empty if none.
  std::vector<std::string> addresses;  // The addresses that the daemon listens on or calls.
};

void becomeOwnerOfData(const DaemonPlace& place);
// Drops root permanently and becomes the owner of the data. Existing data keeps its owner. If there
// is no data yet, creates the directory and gives it to `user`. The process stays root if no user
// is named, unless the data belongs to the package's user. It also stays root, with a warning, if
// `user` could not work in that place. Throws with a message for the user.

void makeWayTo(const std::string& directory);
// Creates the directories above `directory` so that other users can traverse them, whatever the
// umask is. A failure shows only when `directory` is opened.

std::string memoryDirectoryOfThisUser();  // Returns a directory on tmpfs, for the boot id (Y8).

}  // namespace dfs
