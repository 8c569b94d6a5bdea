#pragma once
// Reads /proc/TID/status through descriptors that stay open, which costs half as much as opening
// the file for each request. No contents are kept: the kernel makes the text anew at each read.
//
// Thread: the loop's. Owner: ProcCallerStatus.
// Invariant: at most 8 descriptors are open. Each fails once its thread has ended, so a new thread
// with the same id cannot be mistaken for the old thread.

#include <kj/io.h>

#include <cstdint>
#include <map>
#include <string>

namespace dfs {

class StatusFiles {
 public:
  std::string read(int32_t tid);  // Returns "" if the thread is gone or cannot be seen.

 private:
  std::map<int32_t, kj::AutoCloseFd> files_;  // by thread
};

}  // namespace dfs
