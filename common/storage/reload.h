#pragma once
// Makes reads of a file return what is on the disk (Y12). After a failed write-back Linux keeps the
// pages, marks them clean and reports the error once, perhaps to a process that is gone. So
// whatever an earlier process has written in place is reloaded before it is trusted.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

Task<Errno> reload(DiskFile& file);
// Syncs the file, so that the writes of a killed process are not lost, and evicts its pages. An
// earlier write that has failed is not an error here: its data is missing, as after a power cut.
// Fails with IO if syncs keep failing. The file must outlive the call.

Task<Outcome<kj::Own<DiskFile>>> openReloaded(Disk& disk, kj::StringPtr name);
// Opens and reloads an existing file. The errors are those of Disk::open(). A disk that cannot sync
// is still read, and the first write detects the fault.

}  // namespace dfs
