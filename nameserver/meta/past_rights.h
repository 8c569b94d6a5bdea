#pragma once
// Today's rights close the past too (P5).
//
// Thread: the loop's. A function of the store.

#include "nameserver/meta/past.h"

namespace dfs::meta {

uint32_t modeInThePast(Store& store, const PastItem& name, const Inode& contents);
// The mode of what that name stood for, less what its group and others may not do today: with that file, with what has the name now, or
// in the directories that it was moved into. Files lose their set-id bits, or old programs with known holes would keep their power.

}  // namespace dfs::meta
