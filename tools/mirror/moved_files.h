#pragma once
// The files that an update has renamed, linked or built from older blocks. A receiver may do that
// between storage policies, so afterwards it moves their blocks to the right pools (J5).
//
// Thread: the loop's.
// Owner: StepApplier. The object outlives its promises, and the directory outlives it.

#include "common/async/waiting.h"
#include "tools/mirror/directory.h"

#include <map>

namespace dfs {

class MovedFiles {
 public:
  explicit MovedFiles(MirrorDirectory& directory) : directory_(directory) {}

  void add(const HeldInode& parent, const std::string& name);
  // A directory counts with all that is below it.

  void addAll();
  void addReused();  // Like addAll(), and notes that the files' blocks may predate a policy.

  Task<Errno> convert();
  // Moves the misplaced blocks. Without policies it looks at no file. Blocks that find no room, or
  // whose stores are unreachable, stay where they are; the leader's scan reports them (J6).
  // REQUIRES: the update is synced, and nothing is parked.

 private:
  struct Names {
    HeldInode parent;
    std::vector<std::string> names;
  };

  Task<Outcome<bool>> mayBeMisplaced();
  Task<Errno> convertTree(HeldInode top);
  Task<Errno> convertFile(HeldInode file);

  MirrorDirectory& directory_;
  std::map<InodeId, Names> moved_;  // By the parent directory.
  size_t count_ = 0;
  bool hasAll_ = false, hasReused_ = false;
  std::optional<OpenFile> keeper_;
  FifoLock converting_;
};

}  // namespace dfs
