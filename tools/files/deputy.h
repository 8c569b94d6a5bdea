#pragma once
// A deputy is a helper process that runs one subcommand for a user who cannot open the cluster's
// Unix sockets. A mount of root's starts it (fuse-client/mount/deputies.h). The helper sends the
// user two pipes, for its output and its errors. It then reads a request (errand.h) up to the end
// of the stream, and answers with one byte, the exit code.
//
// Thread: main's, before it has an event loop.
// Owner: the process, whose identity serveAsDeputy() changes.
// Invariants:
//   1. The kernel says who the user is. The mount says which tree is served, and whether it may
//      change.
//   2. The helper takes no descriptor from the user, who can neither signal nor trace it.
//   3. The helper ends when the user or the mount goes away.
//   4. The helper has given up root for good before it reads the first byte from the user.

#include "tools/files/errand.h"

namespace dfs {

int askDeputy(uint64_t device, FileStep step, const FileOptions& options,
              std::vector<Operand> operands);
// Runs `step` in a helper process of the mount with that device number. Prints the helper's output,
// and returns its exit code.

int serveAsDeputy(uint64_t device, uint64_t rootInode);  // The connection is standard input.

}  // namespace dfs
