#pragma once
// Computes how directories appear to one reader of the change feed at one record of the log:
// whether they lie in the reader's trees, whether the reader may list them, and their paths (I2,
// I3).
//
// Thread: the loop's. Owner: ChangeReader. This object caches, so it must not outlive a change of
// the store or the log.

#include "common/posix/inode_rules.h"
#include "nameserver/meta/changes/change_log.h"
#include "nameserver/meta/store.h"

#include <optional>
#include <unordered_map>
#include <unordered_set>

namespace dfs {

struct ChangeViewer {
  const std::unordered_set<InodeId>& trees;
  InodeId top = kRootInode;         // Nothing outside this directory is shown.
  bool isRestricted = false;        // If true, the gateway's state directory is hidden too.
  std::optional<Rights> user = {};  // If set, only what this user can list is shown.
  InodeId root = {};
  // The root of the user's mount. The directories above it need not be searchable.

  bool wantsPaths = false;  // REQUIRES: there is one tree

  bool seesAll() const {
    return !isRestricted && (!user || user->has(Capability::DAC_READ_SEARCH));
  }
};

class DirectorySights {
 public:
  struct Sight {
    bool isInside = false;     // The directory is `top`, or lies below it.
    bool isReachable = false;  // It is inside, and the viewer may enter it.
    bool isListable = false;
    // It is reachable, and the viewer may list it. With paths, that must also hold for all
    // directories above it in the tree.

    bool isInTree = false;
  };

  DirectorySights(meta::Store& store, const ChangeLog& log, const ChangeViewer& viewer,
                  bool heedsPresent)
      : store_(store), log_(log), viewer_(viewer), heedsPresent_(heedsPresent) {}
  // If `heedsPresent` is true, whatever the viewer cannot list at present is hidden too.

  void moveTo(uint64_t number) { number_ = number; }
  // Selects the state just before that record. REQUIRES: forget() is called whenever a directory
  // has changed in between.

  void forget() { known_.clear(); }  // Call this after a change of a directory.

  Sight of(InodeId directory);
  std::optional<std::string> pathOf(InodeId directory);
  // Returns the path from the top of the directory's tree, such as "a/b/", or nothing if the path
  // is too long. REQUIRES: the directory is in a tree.

  bool isOnWayTo(InodeId directory, InodeId target, InodeId root);
  // Returns whether `directory` is `target` or one of its ancestors, and lies below `root`.

  uint64_t work() const { return work_; }  // Returns the number of directories read so far.

 private:
  struct Known {
    Sight sight;
    InodeId parent;
    std::string name;
  };

  std::optional<DirectoryState> stateOf(InodeId directory);
  Sight derive(InodeId directory, const DirectoryState& state, Sight above);
  bool permits(const DirectoryState& state, uint32_t want) const;

  meta::Store& store_;
  const ChangeLog& log_;
  const ChangeViewer& viewer_;
  const bool heedsPresent_;
  uint64_t number_ = 0;
  uint64_t work_ = 0;
  std::unordered_map<InodeId, Known> known_;
  kj::Own<DirectorySights> present_;
};

}  // namespace dfs
