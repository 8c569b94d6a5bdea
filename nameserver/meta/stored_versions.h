#pragma once
// The data versions that outlast a leader (V13): an epoch for the cluster, and a count for each
// file.
//
// Thread: the loop's.
// Invariant: while there is an epoch, the epoch and a file's count identify one state of the file's
// bytes, unless a lease holder is recorded for the file (S9). Without an epoch, nothing here is
// written.

#include "nameserver/meta/store.h"

#include <cstdint>

namespace dfs::meta {

inline constexpr uint64_t kFromStateMachine = uint64_t(1) << 63;
// This bit is set in the epochs and counts that are chosen here, and in no term or count of a
// leader.

uint64_t dataEpoch(Store& store);  // Returns 0 if there is no epoch.
uint64_t storedDataVersion(Store& store, InodeId ino);
// Returns 0, which is also a valid count, if no count has been stored since the last restore (N6).

void startDataEpoch(Store& store);
// Starts an epoch if there is none, the format allows it, and all holders are recorded.

void renewDataEpoch(Store& store);
// Does nothing if there is no epoch. REQUIRES: this command has raised the view's version.

void storeDataVersion(Store& store, InodeId ino, uint64_t count);
// Does nothing if the inode is not a file, or is gone.

void raiseDataVersion(Store& store, InodeId ino);  // REQUIRES: this command has changed the file.

}  // namespace dfs::meta
