#pragma once
// The ways back when a cluster does not run: its names out of a backup, or its files out of its disks.
//
// Thread: main's; each makes its own loop. Both tell a person what they do, return an exit code, and throw a command's failure.

#include <string>
#include <vector>

namespace dfs {

struct LoadOptions {
  bool planOnly = false;
  // For the backup of a secure cluster:
  std::string phraseFile;  // empty: standard input
  bool newKey = false;     // in place of the phrase
};

int loadBackup(const std::vector<std::string>& from, const std::string& data,
               const LoadOptions& options);
// from: as findBackup(). data: becomes a name server's directory.

int rescueFiles(const std::vector<std::string>& directories, const std::string& backup,
                const std::string& to);
// directories: of stores, and perhaps of the name server; none of them changes. The names are those of `backup` if it is not empty, else
// the name server's, else those of the newest backup on the stores.

}  // namespace dfs
