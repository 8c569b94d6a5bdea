#pragma once
// What a mount learns from the reply to a command that adds or removes a directory entry.
//
// Thread: the loop's.

#include "fuse-client/file/file_table.h"
#include "fuse-client/meta/write_behind.h"

namespace dfs {

void advancePast(ClusterClock& clock, const Applied& applied);
// Advances the clock past the directory's new ctime.

void noteLinks(FileTable& files, const Applied& applied);  // Records the inode's new link count.

}  // namespace dfs
