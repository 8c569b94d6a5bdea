#pragma once
// The inode numbers that a restricted machine's evicted sessions have left unused. The machine's
// replays (D5) may create only these, because any other free number may have belonged to an inode
// that snapshots and other clients' handles still name (A22). Persisted from format 13 on;
// README.md has the record.
//
// Thread: the loop's.

#include "common/base/identity.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

inline constexpr size_t kSpareRangesPerMachineMax = 1024;  // The highest ranges are kept.

// Unless the session is live and restricted, the next three do nothing, or return true.
void keepSpareInodes(Store& store, SessionId session);
bool mayReplayInode(Store& store, SessionId session, InodeId ino);

// A replay uses the numbers in ascending order, so spendSpareInode() also spends the lower numbers
// of the range.
void spendSpareInode(Store& store, SessionId session, InodeId ino);

void dropSpareInodes(Store& store, const MachineId& machine);
// Call this when the machine is revoked.

}  // namespace dfs::meta
