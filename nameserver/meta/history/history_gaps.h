#pragma once
// Remembers up to what time an enforced rule left a tree's history incomplete, for use after that
// rule has ceased to apply there (P9). PERSISTED from format 14 on: see README.md.
//
// Thread: the loop's. These are functions of the store alone, and each costs a walk to the root.
// Times are as in past.h.
// Invariant: a directory's record includes all gaps that applied to the directory when the record
// was written. So records of its ancestors count only if they are newer, and a tree does not
// inherit the gap of a new parent.

#include "nameserver/meta/store.h"

namespace dfs::meta {

uint64_t historyGapEnd(Store& store, InodeId directory);  // Returns 0 if the directory has no gap.

void recordHistoryGap(Store& store, InodeId directory, uint64_t end);
// Records a gap for the directory's tree, except where a directory further down has an enforced
// rule. If a gap with a later end applies already, that end is kept. Call this before anything
// changes which records apply to the directory, that is, before a move or a change of enforcement.

}  // namespace dfs::meta
