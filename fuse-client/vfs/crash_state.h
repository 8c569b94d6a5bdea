#pragma once
// Derives a client's state from the records of its crashed process: what is to be replayed, which
// errors are still to be reported (U7), and what may still be assumed of the kernel.
//
// Thread: any; no I/O.

#include "fuse-client/vfs/state_transfer.h"

#include <set>

namespace dfs {

struct Unanswered {
  std::set<uint64_t> requests = {};   // The kernel's request numbers.
  std::set<uint64_t> appending = {};  // The handles with an unanswered append.
};

void stateAfterCrash(const RecoveryRecords& records, const Unanswered& unanswered,
                     schema::ClientState::Builder to);

}  // namespace dfs
