#pragma once
// The files that an update has renamed or linked. A receiver may do that between storage policies,
// so afterwards it moves their blocks to the right pools (J5).
//
// Thread: the loop's. Owner: StepApplier; it outlives its promises, and the directory outlives it.

#include "common/async/waiting.h"
#include "tools/mirror/directory.h"

#include <map>

namespace dfs {

class MovedFiles {
 public:
  explicit MovedFiles(MirrorDirectory& directory) : directory_(directory) {}

  void add(const HeldInode& parent, const std::string& name);  // a directory with all below it
  void addAll();

  Task<Errno> convert();
  // One call unless the mirror has policies below its top. Blocks that find no room, or whose stores
  // are away, stay where they are; the leader's scan reports them (J6).
  // REQUIRES: the update is synced, and nothing is parked.

 private:
  struct Names {
    HeldInode parent;
    std::vector<std::string> names;
  };

  Task<Errno> convertTree(HeldInode top);
  Task<Errno> convertFile(HeldInode file);

  MirrorDirectory& directory_;
  std::map<InodeId, Names> moved_;  // by parent
  size_t count_ = 0;
  bool hasAll_ = false;
  std::optional<OpenFile> keeper_;
  FifoLock converting_;
};

}  // namespace dfs
