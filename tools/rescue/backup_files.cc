#include "tools/rescue/backup_files.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/storage/backup_shelf.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"

#include <fcntl.h>

#include <cstring>
#include <filesystem>
#include <iostream>
#include <map>

namespace dfs {
namespace {

namespace fs = std::filesystem;

BackupFile checked(const std::string& path, kj::WaitScope& scope) {
  BackupFile backup{path, {}};
  if (fs::exists(path) && !fs::is_regular_file(path))
    failCommand(kExitUsage, path + ": a backup is read twice, so it has to be a file");
  auto in = backup.open();
  auto failure =
      kj::runCatchingExceptions([&]() { backup.info = readDump(in, nullptr).wait(scope); });
  KJ_IF_MAYBE(e, failure) failCommand(kExitFailed, path + ": " + sentenceOfFailure(*e));
  return backup;
}

}  // namespace

kj::FdInputStream BackupFile::open() const {
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) failOnPath(path, errno);
  return kj::FdInputStream(kj::AutoCloseFd(fd));
}

std::string BackupFile::text() const {
  return shown(path) + ": " + std::to_string(info.inodes) + " inodes of cluster " +
         toString(info.cluster).cStr() + " as of " + isoTime(info.timeSec);
}

BackupFile findBackup(const std::vector<std::string>& paths, kj::WaitScope& scope) {
  if (paths.size() == 1 && !fs::is_directory(paths[0])) return checked(paths[0], scope);
  std::multimap<BackupName, std::string, std::greater<>> found;
  for (fs::path path : paths) {
    if (!fs::exists(path)) failCommand(kExitNotFound, path.string() + " does not exist");
    if (!fs::is_directory(path)) {
      auto name = BackupName::parse(path.filename());
      if (!name)
        failCommand(kExitUsage, "the name of " + path.string() +
                                    " does not tell how new it is: name one file alone");
      found.emplace(*name, path);
      continue;
    }
    if (fs::is_directory(path / kStoreBackups)) path /= kStoreBackups;
    for (auto& entry : fs::directory_iterator(path)) {
      if (auto name = BackupName::parse(entry.path().filename()))
        found.emplace(*name, entry.path());
    }
  }
  if (!found.empty() && found.begin()->first.cluster != found.rbegin()->first.cluster) {
    failCommand(kExitUsage, "these backups are of several clusters: name one file");
  }
  for (auto& entry : found) {
    BackupFile backup;
    auto failure = kj::runCatchingExceptions([&]() { backup = checked(entry.second, scope); });
    if (failure == nullptr) return backup;
    std::cerr << "dfs: " << sentenceOfFailure(KJ_ASSERT_NONNULL(failure)) << "\n";
  }
  failCommand(kExitNotFound,
              std::string("no intact metadata backup was found in ") +
                  kj::strArray(paths, ", ").cStr() +
                  "; three of the stores have them, and the name server's --backup-dir");
}

void requireEmptyDirectory(const std::string& path) {
  if (path.empty()) failCommand(kExitUsage, "a directory needs a name");
  if (!fs::exists(path)) return;
  for (auto& entry : fs::directory_iterator(path)) {
    if (entry.path().filename() == "lost+found") continue;
    failCommand(kExitFailed,
                path + " is not empty: move aside what is there, or name another directory");
  }
}

}  // namespace dfs
