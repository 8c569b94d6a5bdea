#pragma once
// Removes, in the background, the files of deleted volumes, unfinished volumes, and the temporary
// snapshots of clones. It finds them in the cluster, so it also cleans up after a killed driver.
//
// Thread: the loop's. Owner: Controller. Errors: logged, and the work is repeated.

#include "common/async/waiting.h"
#include "tools/csi/volume_directory.h"

#include <set>

namespace dfs::csi {

class Sweeper {
 public:
  explicit Sweeper(VolumeDirectory& directory) : directory_(directory) {}

  Task<void> run();  // never ends
  void wake();

  [[nodiscard]] auto protect(const std::string& name) {
    // While the result lives, the sweeper spares the new volume and the snapshot with this
    // temporary name.
    return kj::defer([this, entry = protected_.insert(name).first]() {
      protected_.erase(entry);
      wake();
    });
  }

 private:
  Task<void> sweep();

  VolumeDirectory& directory_;
  std::set<std::string> protected_;
  Signal woken_;
};

}  // namespace dfs::csi
