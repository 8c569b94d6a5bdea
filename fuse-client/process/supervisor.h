#pragma once
// Unless `-o norecover` is given, the process that was started stays as a supervisor. Its child, the worker,
// serves the mount. The supervisor keeps the worker's descriptors, and passes them to a new worker
// if that dies (U5). No remount replaces it, so all later releases must keep to this protocol.
//
// They share a stream socket. The worker sends a set of descriptors (sendDescriptors), which
// replaces its last one. The supervisor sends one byte when no earlier worker has a thread left.
// It closes the socket once it has let go of the mount, after a set that ends before PROGRAM.
// A set ends with the program's Libraries.
//
// Thread: main's, before there is any other.

#include "common/program/log.h"
#include "fuse-client/process/libraries.h"

#include <kj/io.h>

#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct SupervisedFd {
  // Positions in a set.
  enum : size_t {
    THREAD_STAT,  // /proc/thread-self/stat of the worker's main thread
    ABORT,        // of the FUSE connection, or /dev/null
    GUARD_PAGE,
    PROGRAM,
    FIRST_PRIVATE,  // from here on only that program knows what they are
  };
};

struct SupervisorOptions {
  uint32_t crashesPerMinute = 0;  // one more ends the mount
  std::vector<std::string> nameservers;
  LogOptions log;
  bool detaches = false;  // from the terminal and its session
};

bool allowSharedMemory(uint64_t bytes);
// Raises the limit on file sizes for a worker's records. False: the hard limit is too low.

kj::AutoCloseFd forkWorker(const SupervisorOptions& options);
// Returns in the worker, with its end of the socket. The calling process closes all its descriptors
// but the standard ones, passes on the signals that end a mount, and exits with the last worker.

struct WorkerRestart {
  static std::optional<WorkerRestart> find();  // null: no supervisor has executed this program

  uint32_t crashes = 0;  // so far
  kj::AutoCloseFd socket;
  std::vector<kj::AutoCloseFd> descriptors;  // the last set, without these:
  Libraries libraries;
};

}  // namespace dfs
