#pragma once
// Measures the space that history entries take, by owner.
//
// Thread: the loop's. Functions of the store alone.

#include "common/base/usage.h"
#include "nameserver/meta/history/past.h"

#include <map>

namespace dfs::meta {

InodeId directoryOfEntry(Store& store, const PastItem& item);
// For an old version of a file's contents, returns the file's directory.

bool freesInode(Store& store, const PastItem& item, const Inode& inode);
// Returns whether the entry's expiry would free the inode.

struct HistoryUsagePiece {
  std::map<uint32_t, Usage> owners;  // Keyed by the file's uid. `inodes` counts entries.
  std::string next;                  // The cursor for the next piece. Empty if this is the last.
};

Outcome<HistoryUsagePiece> historyUsage(Store& store, InodeId top, Bytes cursor,
                                        const std::map<InodeId, uint64_t>& sharedBytes);
// Examines a bounded number of all entries, and sums those below `top`. `sharedBytes` has the bytes
// to leave out of each file because they count elsewhere. Fails with INVAL if the cursor is
// malformed.

}  // namespace dfs::meta
