#pragma once
// Remembers up to when an enforced rule left a tree's history incomplete, once that rule no longer
// applies there (P9). PERSISTED from format 14 on: see README.md.
//
// Thread: the loop's. Functions of the store alone, each a walk to the root. Times as in past.h.
// Invariant: a directory's record includes all that applied to it when it was written. So records
// above it count only if they are newer, and a tree does not inherit the gap of a new parent.

#include "nameserver/meta/store.h"

namespace dfs::meta {

uint64_t historyGapEnd(Store& store, InodeId directory);  // 0: it has no gap

void recordHistoryGap(Store& store, InodeId directory, uint64_t end);
// For its tree, except where a directory further down has an enforced rule. It keeps a later end.
// Must precede each change of the records that apply to it: a move, or a change of enforcement.

}  // namespace dfs::meta
