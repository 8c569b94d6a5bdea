#pragma once
// Chooses among the metadata backups that are files on this machine.
//
// Thread: main's. Errors: thrown as failCommand() does.

#include "nameserver/backup/dump.h"

namespace dfs {

struct BackupFile {
  std::string path;
  DumpInfo info;

  kj::FdInputStream open() const;
  std::string text() const;  // Describes the backup for a person.
};

BackupFile findBackup(const std::vector<std::string>& paths, kj::WaitScope& scope);
// `paths` names one backup file, or else directories of stores or a --backup-dir, in which it finds
// the newest intact backup. Newer backups that are damaged are named on stderr.

void requireEmptyDirectory(const std::string& path);
// Throws unless the directory is empty or missing. It may contain `lost+found`.

}  // namespace dfs
