#pragma once
// What a reader may see of the past: today's rights apply to it (P5), and it does not follow a file
// out of the reader's tree (P6).
//
// Thread: the loop's. A function of the store.

#include "nameserver/meta/past.h"

namespace dfs::meta {

std::optional<uint32_t> modeInThePast(Store& store, const PastItem& name, const Inode& contents,
                                      uint64_t at, InodeId root);
// The mode of what that name stood for at that time, less what is denied today: by that file, by its
// later versions, or by the directories that these were moved into. Files lose their set-id bits, or
// old programs with known holes would keep their power.
// None: it was written in place since, and these contents never were below `root`.

std::vector<InodeId> parentsAt(Store& store, InodeId ino, uint64_t at);
// Directories in which it had a name then, as far as the past knows.

}  // namespace dfs::meta
