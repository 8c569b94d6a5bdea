#pragma once
// The names of the programs that call the mount, cached so that few requests read /proc.
//
// Thread: the loop's. Owner: FuseOps. A name may be up to a second old: it is for statistics only.

#include "fuse-client/fuse/caller.h"

#include <kj/time.h>

#include <string>
#include <unordered_map>

namespace dfs {

class ProgramNames {
 public:
  explicit ProgramNames(CallerStatus& callers) : callers_(callers) {}

  const std::string& of(int32_t tid, kj::TimePoint now);
  // Returns the name of the thread's program, or "" if it is unknown. The reference is valid until
  // the next call.

 private:
  struct Thread {
    std::string name;
    kj::TimePoint readAt = kj::origin<kj::TimePoint>();
    uint64_t uses = 0;
    uint64_t nextRead = 0;  // The value of `uses` at which the name is read again.
  };

  CallerStatus& callers_;
  std::unordered_map<int32_t, Thread> threads_;
};

}  // namespace dfs
