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

void keepSpareInodes(Store& store, SessionId session);
// Makes a restricted session's unused numbers spare numbers of its machine. Call this at an
// eviction, before the session's record is erased. Does nothing for any other session.

bool mayReplayInode(Store& store, SessionId session, InodeId ino);
// Returns false if the session is live and restricted, and `ino` is no spare number of its machine.

void spendSpareInode(Store& store, SessionId session, InodeId ino);
// Removes `ino` from the spare numbers of the session's machine, and with it the lower numbers of
// its range, because a replay uses them in ascending order. Does nothing unless the session is live
// and restricted.

void dropSpareInodes(Store& store, const MachineId& machine);
// Call this when the machine is revoked.

}  // namespace dfs::meta
