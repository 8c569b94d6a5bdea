#pragma once
// Disaster recovery for a cluster that does not run: loads its metadata from a backup, or copies
// its files from its disks.
//
// Thread: main's; each function makes its own loop. Both print what they do, return an exit code,
// and throw as failCommand() does.

#include <string>
#include <vector>

namespace dfs {

struct LoadOptions {
  bool planOnly = false;
  // For the backup of a secure cluster:
  std::string phraseFile;  // The file with the recovery phrase. If empty, standard input is read.
  bool newKey = false;     // Makes a new key instead of using the phrase.
};

int loadBackup(const std::vector<std::string>& from, const std::string& data,
               const LoadOptions& options);
// `from` is passed to findBackup(). `data` becomes a name server's data directory.

int rescueFiles(const std::vector<std::string>& directories, const std::string& backup,
                const std::string& to);
// `directories` are those of stores, and perhaps of the name server; none of them changes. The
// metadata comes from `backup` if that is not empty, else from the name server's directory, else
// from the newest backup on the stores.

}  // namespace dfs
