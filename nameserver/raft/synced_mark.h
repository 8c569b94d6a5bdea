#pragma once
// The file `synced`: how far the log has been on the disk. Without it, damage to the last records would look like a torn tail (L4).
// It is written shortly after each sync and never synced itself, so it may lag behind the log but is never ahead of it.
//
// PERSISTED: sequence, index and a checksum of both, 8 bytes each, little-endian. Anything else says nothing. Thread: the loop's.

#include "nameserver/raft/raft_log.h"

namespace dfs {

Task<void> checkSyncedMark(Disk& disk, const RaftLog& log);
// Throws as throwDamaged() if the log, which was just opened, ends before the mark.

Task<void> keepSyncedMark(Env& env, RaftLog& log);  // until it is dropped; the log outlives it
Task<void> removeSyncedMark(Disk& disk);            // durably, before the log is replaced

}  // namespace dfs
