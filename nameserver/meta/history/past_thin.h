#pragma once
// Decides which short-lived history entries are kept beyond their grace period (P2).
//
// Thread: the loop's. Functions of the store alone. Entries are judged oldest first, so those
// before `item` are the ones that stay.

#include "nameserver/meta/history/past.h"

namespace dfs::meta {

bool continuesDocument(Store& store, const Rule& rule, const PastItem& item);
// Returns whether the entry took the place of a version that is kept, as happens when an editor
// saves, and should be kept too. That holds for the document's last state, and for one state each
// minute.

bool outlastsGrace(Store& store, const Rule& rule, const PastItem& item);

void closeGap(Store& store, const PastItem& dropped);
// Backdates the version that replaced or overwrote the dropped entry to that entry's start.

}  // namespace dfs::meta
