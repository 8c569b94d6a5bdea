#pragma once
// The inode numbers that a restricted machine's evicted sessions have left unused. Its replays (D5)
// may create only these: any other free number may have been an inode, which snapshots and other
// clients' handles still name (A22). Persisted from format 13 on; README.md has the record.
//
// Thread: the loop's.

#include "common/base/identity.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

inline constexpr size_t kSpareRangesPerMachineMax = 1024;  // the highest are kept

// Each does nothing, or says yes, unless the session is live and restricted.
void keepSpareInodes(Store& store, SessionId session);
bool mayReplayInode(Store& store, SessionId session, InodeId ino);
// A replay goes upwards, so this also spends the lower numbers of the range.
void spendSpareInode(Store& store, SessionId session, InodeId ino);

void dropSpareInodes(Store& store, const MachineId& machine);  // when it is revoked

}  // namespace dfs::meta
