#pragma once
// As whom a daemon runs that root has started.
//
// Thread: main's, while no other one is at work on files.

#include <string>
#include <vector>

namespace dfs {

inline constexpr const char* kUserHelp =
    "When started by root, run as this user for new data; existing data is served as its owner";

struct DaemonPlace {
  std::string user;                    // of new data; empty: root
  std::string directory;               // its data
  const char* mark;                    // a file that is in it once there is any
  std::string logFile;                 // open by now; empty: none
  std::vector<std::string> addresses;  // that it listens on or calls
};

void becomeOwnerOfData(const DaemonPlace& place);
// Gives up root for good, for the owner of the data; nothing that exists changes its owner. A directory without data is made, and given
// to `user`. Root stays root where no user is named, unless the data is that of the package's user; and, with a warning, where `user`
// could not work in that place. Throws with a sentence.

void makeWayTo(const std::string& directory);
// The directories above it, such that another user can pass whatever the umask is. A failure shows when it is opened.

std::string memoryDirectoryOfThisUser();  // on tmpfs (Y8)

}  // namespace dfs
