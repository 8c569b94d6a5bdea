#pragma once
// A directory of backups of the names: on a store, and where the administrator says.
//
// Thread: the loop's. Owner: the server; the Disk outlives it. Invariants:
//   1. A file has the name of a backup only when all of it is on the disk.
//   2. Older ones go only after that, and only those of the same cluster. Other files are left alone.
//   3. One that fails verification is renamed to NAME.damaged, and deleted when the next one is whole.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"

#include <optional>
#include <string>

namespace dfs {

inline constexpr const char* kStoreBackups = "backups";  // in a store's directory

struct BackupName {
  // names-CLUSTER-LEAP-INDEX-TIME.dump. Ordered by the cluster's history, so a clock that was wrong makes none the newest.
  uint32_t cluster = 0;  // the first 8 digits of its uuid
  uint32_t leap = 0;
  uint64_t index = 0;  // of the log
  int64_t beganSec = 0;
  auto operator<=>(const BackupName&) const = default;  // NOLINT(modernize-use-nullptr)

  static uint32_t clusterOf(const Uuid& uuid) { return static_cast<uint32_t>(uuid.high >> 32); }
  static std::optional<BackupName> parse(const std::string& text);
  std::string text() const;
};

class BackupShelf {
 public:
  BackupShelf(Disk& disk, std::string directory) : disk_(disk), directory_(kj::mv(directory)) {}
  KJ_DISALLOW_COPY(BackupShelf);

  struct Contents {
    std::vector<BackupName> whole, damaged;  // the oldest first
  };
  Task<Contents> contents();
  Task<std::vector<BackupName>> list();     // the whole ones
  Task<void> verify(uint32_t cluster = 0);  // reads those of that cluster; 0: all
  Task<Errno> put(BackupName name, uint64_t offset, Bytes data, uint32_t kept);
  // As NodeControl.keepBackup. NO_SPACE: it would take room that a store needs; STALE: this is not the next piece. After an error what
  // was begun is gone. REQUIRES: `data` outlives it.

 private:
  Task<Errno> begin(BackupName name);
  Task<Errno> append(Bytes data);
  Task<Errno> finish(uint32_t kept);
  std::string pathOf(const std::string& name) const {
    return directory_.empty() ? name : directory_ + "/" + name;
  }

  Disk& disk_;
  const std::string directory_;  // empty: the disk's own
  FifoLock turn_;
  BackupName name_;  // of the one that is being written
  std::string partPath_;
  kj::Own<DiskFile> part_;
  uint64_t written_ = 0, synced_ = 0;
};

}  // namespace dfs
