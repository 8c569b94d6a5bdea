#pragma once
// A deputy runs one verb for a user to whom the cluster's Unix sockets are closed. A mount of root's
// starts it (fuse-client/mount/deputies.h). It sends two pipes, its output and its errors, reads an errand
// up to the end of the stream, and answers with one byte, the exit code.
//
// Thread: main's, before it has a loop. Owner: the process, whose identity serveAsDeputy() changes.
// Invariants:
//   1. Who the user is, the kernel says; which tree it is and whether it may change, the mount.
//   2. It takes no descriptor from the user, who can neither signal nor trace it.
//   3. It ends when the user or the mount goes away.
//   4. It has given up root for good before it reads the first byte from the user.

#include "tools/files/errand.h"

namespace dfs {

int askDeputy(uint64_t device, FileStep step, const FileOptions& options,
              std::vector<Operand> operands);
// Of the mount with that number. Prints what it says, and returns its exit code.

int serveAsDeputy(uint64_t device, uint64_t rootInode);  // the connection is standard input

}  // namespace dfs
