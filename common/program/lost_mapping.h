#pragma once
// A file that is mapped into memory and shorter than it was, or on a disk that fails, ends the process by SIGBUS where it is read.
// There is no way back from that, but a word can be said.
//
// Thread: main's, once, before there are others.

namespace dfs {

void tellOfLostMappings();
// From now on a SIGBUS writes a sentence with the name of the file to stderr, and ends the process with kExitFailed.

}  // namespace dfs
