#pragma once
// The file `synced`, which records how far the log is on disk. Without it, damage to the last
// records would look like a torn tail (L4). The file is written shortly after each sync and is
// never synced itself, so it may lag behind the log but is never ahead of it.
//
// PERSISTED: sequence, index and a checksum of both, 8 bytes each, little-endian. Any other
// contents are ignored.
// Thread: the loop's.

#include "nameserver/raft/raft_log.h"

namespace dfs {

Task<void> checkSyncedMark(Disk& disk, const RaftLog& log);
// Throws as throwDamaged() if the log, which was just opened, ends before the mark.

Task<void> keepSyncedMark(Env& env, RaftLog& log);
// Keeps the file up to date until the task is dropped. The log must outlive the task.

Task<void> removeSyncedMark(Disk& disk);
// Removes the file durably. Call this before the log is replaced.

}  // namespace dfs
