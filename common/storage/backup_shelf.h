#pragma once
// A directory of metadata backups, on a store or in a place that the administrator has chosen.
//
// Thread: the loop's. Owner: the server; the Disk outlives it. Invariants:
//   1. A file has the name of a backup only when all of it is on the disk.
//   2. Older backups are deleted only after that, and only those of the same cluster. Other files
//      are left alone.
//   3. A backup that fails verification is renamed to NAME.damaged, and is deleted when the next
//      backup is complete.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"

#include <optional>
#include <string>

namespace dfs {

inline constexpr const char* kStoreBackups = "backups";  // in a store's directory

struct BackupName {
  // The file name is names-CLUSTER-LEAP-INDEX-TIME.dump. Names are ordered by recovery generation
  // and log index first, so a wrong clock cannot make an old backup the newest.
  uint32_t cluster = 0;  // The first 8 hexadecimal digits of the cluster's uuid.
  uint32_t leap = 0;
  uint64_t index = 0;  // The log index.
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
  Task<std::vector<BackupName>> list();  // Returns the complete, undamaged backups.
  Task<void> verify(uint32_t cluster = 0);
  // Reads and checks the backups of that cluster, or of all clusters if it is zero.

  Task<Errno> put(BackupName name, uint64_t offset, Bytes data, uint32_t kept);
  // Writes the next piece of a backup, as NodeControl.keepBackup describes. Fails with NO_SPACE if
  // it would take room that a store needs, and with STALE if this is not the next piece. Any error
  // but STALE removes the partial backup. REQUIRES: `data` outlives the call.

 private:
  Task<Errno> begin(BackupName name);
  Task<Errno> append(Bytes data);
  Task<Errno> finish(uint32_t kept);
  std::string pathOf(const std::string& name) const {
    return directory_.empty() ? name : directory_ + "/" + name;
  }

  Disk& disk_;
  const std::string directory_;  // Empty for the disk's top directory.
  FifoLock turn_;
  BackupName name_;  // The backup that is being written.
  std::string partPath_;
  kj::Own<DiskFile> part_;
  uint64_t written_ = 0, synced_ = 0;
};

}  // namespace dfs
