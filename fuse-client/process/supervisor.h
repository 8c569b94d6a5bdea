#pragma once
// Unless `-o norecover` is given, the process that was started stays as a supervisor. Its child,
// the worker, serves the mount. The supervisor keeps the worker's descriptors, and passes them to a
// new worker if the worker dies (U5). No remount replaces the supervisor, so all later releases
// must keep to this protocol.
//
// The two share a stream socket. The worker sends a set of descriptors (sendDescriptors), which
// replaces its previous set. The supervisor sends one byte when no earlier worker has a thread
// left. After a set that ends before PROGRAM, the supervisor lets go of the mount and then closes
// the socket. A set ends with the program's Libraries.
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
  // Positions in a set of descriptors.
  enum : size_t {
    THREAD_STAT,  // /proc/thread-self/stat of the worker's main thread.
    ABORT,        // The FUSE connection's abort file, or /dev/null.
    GUARD_PAGE,
    PROGRAM,
    FIRST_PRIVATE,  // From here on, only the worker's program knows what the descriptors are.
  };
};

struct SupervisorOptions {
  uint32_t crashesPerMinute = 0;  // One crash more than this within a minute ends the mount.
  std::vector<std::string> nameservers;
  LogOptions log;
  bool detaches = false;  // The supervisor detaches from the terminal and its session.
};

bool allowSharedMemory(uint64_t bytes);
// Raises the limit on file sizes, which also applies to a worker's crash records. Returns false if
// the hard limit is too low.

kj::AutoCloseFd forkWorker(const SupervisorOptions& options);
// Returns in the worker, with its end of the socket. The calling process closes all its descriptors
// but the standard ones, passes on the signals that end a mount, and exits with the last worker.

struct WorkerRestart {
  static std::optional<WorkerRestart> find();
  // Returns nullopt unless a supervisor has executed this program.

  uint32_t crashes = 0;  // The number of crashes so far.
  kj::AutoCloseFd socket;
  std::vector<kj::AutoCloseFd> descriptors;  // The last set, without the libraries.
  Libraries libraries;
};

}  // namespace dfs
