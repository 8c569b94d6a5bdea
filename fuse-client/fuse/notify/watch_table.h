#pragma once
// Tracks the inotify watches on this mount, the changes that each must still get, and the
// subscription to the change feed that covers them (I6).
//
// Thread: the loop's. Owner: Notifier. Times are the Notifier's.
// Invariants:
//   1. A watch gets each change once, starting at the position that the feed had before the last
//      scan that did not find the watch.
//   2. A watch gets no change that is known to have happened before the watch could have been
//      added.

#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/fuse/notify/watch_scan.h"
#include "fuse-client/vfs/changes.h"

#include <kj/time.h>
#include <unordered_set>

namespace dfs {

inline constexpr uint64_t kRootNode = 1;

struct ChangeStamp {
  std::optional<ChangePosition> next;
  // The feed position after the change. It is null for a change that was guessed after a gap, which
  // goes to every watch.

  kj::TimePoint latest = kj::origin<kj::TimePoint>();  // The change happened no later than this.
};

class WatchTable {
 public:
  WatchTable(const DirectoryPlaces& places, KernelEntries& kernel, InodeId root)
      : places_(places), kernel_(kernel), root_(root) {}
  KJ_DISALLOW_COPY(WatchTable);

  // --- finding watches. A program gets an inode's attributes before it adds a watch on it.
  void attributesTold(uint64_t node, kj::TimePoint now);
  bool mayHaveNew() const { return !told_.empty(); }
  struct ScanStart {
    kj::TimePoint at;
    ChangePosition position;  // The position of the change feed.
  };
  bool update(const WatchMasks& found, const ScanStart& previous, kj::TimePoint began);
  // Returns true if there are new watches. The feed must then be read again from previous.position.
  bool setTrees(const std::vector<InodeId>& trees);
  // Sets the trees of `notify=DIR`, in which whatever the kernel knows counts as watched. Returns
  // true if they have changed, so that the feed must be read again.

  // --- using them
  std::vector<uint64_t> nodesOf(InodeId ino) const;
  // Returns the inode's nodes that the kernel knows, the newest first.

  uint32_t maskOf(uint64_t node, const ChangeStamp& stamp) const;
  bool leadsToWatch(InodeId directory) const {
    return !trees_.empty() || ancestors_.contains(directory);
  }
  bool concerns(const Change& change, const ChangeStamp& stamp) const;
  void served(const Change& change, const ChangeStamp& stamp);
  void startAgain();
  // Forgets the served positions, because a restore of the metadata has reset them.

  void subscribe(ChangeQuery& query, bool wholeTrees) const;
  std::vector<uint64_t> watchedNodes() const;

 private:
  struct Interest {
    uint32_t mask;
    ChangePosition servedUpTo;
    kj::TimePoint since;
  };
  struct Watch {
    std::vector<Interest> interests;  // Their masks are disjoint.
    kj::TimePoint lastFound = kj::origin<kj::TimePoint>();
  };
  struct Told {
    kj::TimePoint first, last;
  };

  InodeId inodeOf(uint64_t node) const { return node == kRootNode ? root_ : inodeOfNode(node); }
  bool isDirectory(uint64_t node) const {
    return node == kRootNode || places_.placeOf(node) != nullptr;
  }
  std::vector<uint64_t> above(uint64_t node) const;
  // Returns the node's ancestors, as far as the kernel knows them.

  void findAncestors();

  const DirectoryPlaces& places_;
  KernelEntries& kernel_;
  const InodeId root_;
  std::unordered_map<uint64_t, Watch> watches_;  // By node.
  std::unordered_set<InodeId> ancestors_;        // The watched directories and their ancestors.
  std::vector<InodeId> trees_;
  ChangePosition treesServedUpTo_;
  std::unordered_map<uint64_t, Told> told_;
  // When the kernel was given the attributes of each node, if that was recently.

  bool isToldComplete_ = true;
  ChangeQuery exact_, wide_;
};

}  // namespace dfs
