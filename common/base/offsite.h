#pragma once
// What a cluster records of its mirrors and of the backups of its directories
// (docs/design/off-site.md).
//
// Thread: any; values only. Times are by the cluster's clock, and a zero time means "never".

#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <optional>
#include <string>

namespace dfs {

struct MirrorInfo {
  InodeId directory;
  uint64_t id = 0;  // A random number, by which the source names this mirror's snapshots.
  std::string source;
  uint32_t everySec = 0;
  uint32_t keep = 0;         // The number of snapshots to keep.
  uint64_t bytesPerSec = 0;  // Zero means no limit.
  Time since;                // When the mirror was sealed.

  bool demoted = false;   // The directory has its own contents, and does not follow the source yet.
  bool updating = false;  // The tree may differ from `snapshot`, and is closed to readers (E5).
  uint64_t snapshot = 0;  // The last complete copy, which cannot be removed, or zero if none.
  Time dataTime;          // When the source took the snapshot of that copy.
  Time triedAt;           // When the last round of mirroring began.
  std::string error;      // The error of that round.
  std::string checkpoint;  // Where an interrupted update resumes. It is opaque to the name server.
  SessionId receiver;      // The only session that may change the tree. A claim sets it.

  bool knowsDataTime(Time now) const;
  // Returns false if `dataTime` is not set, or if a wrong clock has put it in the future.

  uint64_t lagSec(Time now) const;
  // Returns the age of the mirror's data or, if that is not known, the age of the mirror.

  bool isBehind(Time now) const;
};

// The prefix of the name of a copy that lacks files (E13). The mark comes first so that older
// releases do not take the copy for the base of an update.
inline constexpr std::string_view kPartialPrefix = "partial-";

// A source holds a snapshot for each of its mirrors. The snapshot's name begins with this prefix,
// which contains the mirror's id.
std::string baseSnapshotPrefix(uint64_t mirror);
std::optional<uint64_t> mirrorOfBaseName(const std::string& name);

struct BackupJob {
  InodeId directory;
  std::string name;         // A directory may have several jobs, with different destinations.
  uint32_t overdueSec = 0;  // The age at which the backup is overdue.
  Time since;               // When the job first ran.
  Time succeededAt;         // The time of the last snapshot that was backed up.
  uint32_t exitCode = 0;    // The exit code of the last finished run.

  uint64_t ageSec(Time now) const;
  // Returns the time since the last success, or else since the first run.

  bool isOverdue(Time now) const { return ageSec(now) > overdueSec; }
};

MirrorInfo fromWire(schema::Mirror::Reader from);
void toWire(const MirrorInfo& mirror, schema::Mirror::Builder to);
BackupJob fromWire(schema::BackupJob::Reader from);
void toWire(const BackupJob& job, schema::BackupJob::Builder to);

}  // namespace dfs
