#pragma once
// What the entries of history cost, and whose they are.
//
// Thread: the loop's. Functions of the store alone.

#include "common/base/usage.h"
#include "nameserver/meta/history/past.h"

#include <map>

namespace dfs::meta {

InodeId directoryOfEntry(Store& store, const PastItem& item);  // of a version: that of its file
bool freesInode(Store& store, const PastItem& item, const Inode& inode);  // when it expires

struct HistoryUsagePiece {
  std::map<uint32_t, Usage> owners;  // by the uid of the file; `inodes` counts entries
  std::string next;                  // the cursor of the next piece; empty: this is the last
};

Outcome<HistoryUsagePiece> historyUsage(Store& store, InodeId top, Bytes cursor,
                                        const std::map<InodeId, uint64_t>& sharedBytes);
// Of the entries below that directory, among a bounded number of all. INVAL: it is no such cursor.
// sharedBytes: what is left out of each file, because it counts elsewhere.

}  // namespace dfs::meta
