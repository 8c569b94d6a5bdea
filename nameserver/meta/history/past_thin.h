#pragma once
// Which short-lived entries outlast their grace period (P2).
//
// Thread: the loop's. Functions of the store alone. Entries are judged oldest first, so those before
// `item` are the ones that stay.

#include "nameserver/meta/history/past.h"

namespace dfs::meta {

bool continuesDocument(Store& store, const Rule& rule, const PastItem& item);
// It came in the place of a version that is kept, as editors save: then its last state is wanted too,
// and one each minute.

bool outlastsGrace(Store& store, const Rule& rule, const PastItem& item);

void closeGap(Store& store, const PastItem& dropped);
// What replaced or overwrote it counts as existing since its beginning.

}  // namespace dfs::meta
