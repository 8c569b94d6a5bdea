#pragma once
// Backups of the names as files of this machine: which of them to take.
//
// Thread: main's. Failures are those of a command.

#include "nameserver/backup/dump.h"

namespace dfs {

struct BackupFile {
  std::string path;
  DumpInfo info;

  kj::FdInputStream open() const;
  std::string text() const;  // for a person
};

BackupFile findBackup(const std::vector<std::string>& paths, kj::WaitScope& scope);
// One file; or the newest that is whole in these directories: those of stores, or a --backup-dir. Newer ones that are damaged are named on
// stderr.

void requireEmptyDirectory(const std::string& path);  // or none; `lost+found` may be there

}  // namespace dfs
