#pragma once
// The data versions that outlast a leader (V13): an epoch for the cluster, and a count for each file.
//
// Thread: the loop's.
// Invariant: while there is an epoch, it and a file's count stand for one state of the file's bytes, unless a lease holder is recorded for
// the file (S9). Without an epoch nothing here is written.

#include "nameserver/meta/store.h"

#include <cstdint>

namespace dfs::meta {

inline constexpr uint64_t kFromStateMachine = uint64_t(1) << 63;
// Set in the epochs and counts that are chosen here, and in no term or count of a leader.

uint64_t dataEpoch(Store& store);  // 0: none
uint64_t storedDataVersion(Store& store, InodeId ino);
// 0, which is a count too, if none was stored since the last restore (N6).

void startDataEpoch(
    Store& store);  // if there is none, the format allows it, and all holders are recorded
void renewDataEpoch(Store& store);  // if there is one. REQUIRES: this command has moved the view.

void storeDataVersion(Store& store, InodeId ino,
                      uint64_t count);             // unless it is no file, or is gone
void raiseDataVersion(Store& store, InodeId ino);  // REQUIRES: this command has changed the file.

}  // namespace dfs::meta
