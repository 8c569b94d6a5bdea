#pragma once
// Reading a memory-mapped file that was truncated, or whose disk fails, ends the process with
// SIGBUS. The process cannot recover from that, but it can report the cause.
//
// Thread: main's. Call it once, before there are other threads.

namespace dfs {

void tellOfLostMappings();
// Installs a SIGBUS handler that writes an error message with the file's name to stderr, and exits
// with kExitFailed.

}  // namespace dfs
