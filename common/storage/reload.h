#pragma once
// Makes reads of a file show what the disk has (Y12). After a failed write-back Linux keeps the pages, marks them clean and reports the
// error once, perhaps to a process that is gone. So whatever an earlier process has written in place is reloaded before it is trusted.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

Task<Errno> reload(DiskFile& file);
// Syncs it, so that a killed process loses nothing, and evicts its pages. An earlier write that has failed is no error here: it is
// missing, as after a power cut. IO: syncs go on failing. The file outlives the call.

Task<Outcome<kj::Own<DiskFile>>> openReloaded(Disk& disk, kj::StringPtr name);
// An existing file. Errors as Disk::open(). A disk that cannot sync is still read; the first write finds out.

}  // namespace dfs
