#pragma once
// What a cluster records of its mirrors and of the backups of its directories (docs/design/off-site.md).
//
// Thread: any; values only. Times are by the cluster's clock; zero: never.

#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <optional>
#include <string>

namespace dfs {

struct MirrorInfo {
  InodeId directory;
  uint64_t id = 0;  // random; the source names this mirror's snapshots by it
  std::string source;
  uint32_t everySec = 0;
  uint32_t keep = 0;         // snapshots
  uint64_t bytesPerSec = 0;  // 0: no limit
  Time since;                // when it was sealed

  bool demoted = false;    // it has its own contents, and does not follow the source yet
  bool updating = false;   // the tree may differ from `snapshot`, and is closed to readers (E5)
  uint64_t snapshot = 0;   // the last complete copy, which cannot be removed; 0: none
  Time dataTime;           // when the source took it
  Time triedAt;            // when the last round began
  std::string error;       // of that round
  std::string checkpoint;  // of an interrupted update; opaque to the name server
  SessionId receiver;      // the only session that may change the tree; set by a claim

  bool knowsDataTime(Time now) const;  // false: it has none, or one that a wrong clock has dated
  uint64_t lagSec(Time now) const;     // the age of its data, or else that of the mirror
  bool isBehind(Time now) const;
};

// Of the name of a copy that lacks files (E13). In front, so that older releases do not take it for a base.
inline constexpr std::string_view kPartialPrefix = "partial-";

// A source holds a snapshot for each of its mirrors, whose name begins with the mirror's id.
std::string baseSnapshotPrefix(uint64_t mirror);
std::optional<uint64_t> mirrorOfBaseName(const std::string& name);

struct BackupJob {
  InodeId directory;
  std::string name;         // a directory may have several, to different places
  uint32_t overdueSec = 0;  // the age at which it is overdue
  Time since;               // when it first ran
  Time succeededAt;         // the time of the last snapshot that was backed up
  uint32_t exitCode = 0;    // of the last run that has ended

  uint64_t ageSec(Time now) const;  // since the last success, or else the first run
  bool isOverdue(Time now) const { return ageSec(now) > overdueSec; }
};

MirrorInfo fromWire(schema::Mirror::Reader from);
void toWire(const MirrorInfo& mirror, schema::Mirror::Builder to);
BackupJob fromWire(schema::BackupJob::Reader from);
void toWire(const BackupJob& job, schema::BackupJob::Builder to);

}  // namespace dfs
