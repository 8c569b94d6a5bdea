#pragma once
// Compares a mirror's last copy with the source's snapshot by reading both whole (E9). It does not
// use their differences, so that it would find a fault in these.
//
// Thread: the loop's. The arguments outlive the promises. Errors: thrown as failCommand() does.
// Memory grows with the depth of the tree, and with its number of files with several names.

#include "tools/mirror/round.h"

namespace dfs {

Task<void> sendEntries(MirrorDirectory& directory, SnapshotInfo snapshot, MirrorChannel& channel);

struct Verification {
  std::string snapshot;  // its name
  uint64_t entries = 0, differences = 0;
  uint64_t lostAtSource = 0;  // of these
};

Task<Verification> verifyMirror(MirrorDirectory& directory, MirrorChannel& channel,
                                RoundOptions options, MirrorObserver& observer);
// It needs no claim. Each difference is told to the observer.

}  // namespace dfs
