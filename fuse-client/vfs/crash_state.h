#pragma once
// Derives a client's state from the records of its crashed process: what is to be replayed, what
// is lost and which handles fail for that (U7), and what may still be assumed of the kernel.
//
// Thread: any; no I/O.

#include "fuse-client/vfs/state_transfer.h"

#include <set>

namespace dfs {

struct CrashLosses {
  std::vector<std::string> writes, locks;  // paths below the mount's root, as it last knew them
};

struct Unanswered {
  std::set<uint64_t> requests = {};  // the kernel's numbers
  std::set<uint64_t> written = {};   // inodes whose mapped pages they were writing back
  std::set<uint64_t> appending = {};  // handles
};

CrashLosses stateAfterCrash(const RecoveryRecords& records, const Unanswered& unanswered,
                            schema::ClientState::Builder to);
// REQUIRES: `to` has the root.

}  // namespace dfs
