#pragma once
// Compares a mirror's last copy with the source's snapshot by reading both whole (E9). It does not
// use snapshot diffs, so that it would find a fault in them.
//
// Thread: the loop's. The arguments outlive the promises. Errors: thrown as failCommand() does.
// Memory grows with the depth of the tree, and with its number of files with several names.

#include "tools/mirror/round.h"

namespace dfs {

Task<void> sendEntries(MirrorDirectory& directory, SnapshotInfo snapshot, MirrorChannel& channel);

struct Verification {
  std::string snapshot;  // The name of the verified copy.
  uint64_t entries = 0, differences = 0;
  uint64_t lostAtSource = 0;  // How many of the differences are files that the source has lost.
};

Task<Verification> verifyMirror(MirrorDirectory& directory, MirrorChannel& channel,
                                RoundOptions options, MirrorObserver& observer);
// The mirror need not be claimed. Each difference is reported to the observer.

}  // namespace dfs
