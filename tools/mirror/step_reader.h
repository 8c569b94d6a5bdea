#pragma once
// Reads from snapshots what a step carries: attributes, and the 4 KiB units of a block that differ.
//
// Thread: the loop's. The directory outlives the promises; several may run at once.
// Errors: thrown as failCommand() does, with the file's path.

#include "fuse-client/vfs/integrity.h"
#include "tools/mirror/comparison.h"

namespace dfs {

using MirrorBatch = std::vector<OutgoingMirrorMessage>;

Task<MirrorBatch> readCreation(MirrorDirectory& directory, uint64_t snapshot, DiffName name,
                               bool withPermissions);
Task<MirrorBatch> readClosing(MirrorDirectory& directory, uint64_t snapshot, DiffName name);

Task<Integrity> readIntegrity(MirrorDirectory& directory, uint64_t snapshot, DiffName name);

Task<MirrorBatch> readBlockChanges(MirrorDirectory& directory, DiffScope scope,
                                   std::optional<DiffName> from, DiffName to, uint64_t index);
// Returns the steps for one block. A unit of zeros counts as a hole, as for SEEK_HOLE. `from` is
// not set if the file is new.

Task<MirrorBatch> compareBlock(MirrorDirectory& directory, uint64_t snapshot, DiffName name,
                               uint64_t index, MirrorAsker& asker, std::string path);
// Like readBlockChanges(), for a new file of which the receiver may have a version at `path`.

}  // namespace dfs
