#pragma once
// How directories appear to one reader of the change feed at one of its records: whether they lie in its trees, whether it may list them,
// and their paths (I2, I3).
//
// Thread: the loop's. Owner: ChangeReader. It caches, so it must not outlive a change of the store or the log.

#include "common/posix/inode_rules.h"
#include "nameserver/meta/changes/change_log.h"
#include "nameserver/meta/store.h"

#include <optional>
#include <unordered_map>
#include <unordered_set>

namespace dfs {

struct ChangeViewer {
  const std::unordered_set<InodeId>& trees;
  InodeId top = kRootInode;         // nothing outside it is shown
  bool isRestricted = false;        // nor is the gateway's state
  std::optional<Rights> user = {};  // who must be able to list what is shown
  InodeId root = {};                // of the user's mount: those above it need not be searchable
  bool wantsPaths = false;          // REQUIRES: there is one tree

  bool seesAll() const {
    return !isRestricted && (!user || user->has(Capability::DAC_READ_SEARCH));
  }
};

class DirectorySights {
 public:
  struct Sight {
    bool isInside = false;     // `top`, or below it
    bool isReachable = false;  // and it may be entered
    bool isListable = false;   // and listed. With paths: so may all above it in the tree
    bool isInTree = false;
  };

  DirectorySights(meta::Store& store, const ChangeLog& log, const ChangeViewer& viewer,
                  bool heedsPresent)
      : store_(store), log_(log), viewer_(viewer), heedsPresent_(heedsPresent) {}
  // heedsPresent: what the viewer could not list today is hidden too.

  void moveTo(uint64_t number) {
    number_ = number;
  }                                  // just before that record. REQUIRES: forget() if need be
  void forget() { known_.clear(); }  // after a change of a directory

  Sight of(InodeId directory);
  std::optional<std::string> pathOf(InodeId directory);
  // "a/b/" from the top of its tree. None: it is too long. REQUIRES: it is in a tree.
  bool isOnWayTo(InodeId directory, InodeId target,
                 InodeId root);            // `target` or above it, but below `root`
  uint64_t work() const { return work_; }  // directories that it has read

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
