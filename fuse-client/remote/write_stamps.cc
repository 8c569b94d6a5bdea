#include "fuse-client/remote/write_stamps.h"

namespace dfs {

bool covered(const WriteStamp& write, const SyncStamps& sync) {
  // Where `since` changes servedFrom begins anew, before that daemon may answer: so one that has every
  // write since that epoch took part in this one, or was resynced from one that had it (Y6), even
  // if it lost its own copy in between.
  auto found = sync.find(write.chain);
  if (found == sync.end()) return false;
  for (auto& now : found->second) {
    if (now.servedFrom <= write.epoch) return true;
  }
  return false;
}

}  // namespace dfs
