#pragma once
// The inotify watches on this mount, which changes each of them still has to get, and the subscription that covers them (I6).
//
// Thread: the loop's. Owner: Notifier. Times are the Notifier's.
// Invariants:
//   1. A watch gets each change once, from the position that the feed had before the last scan that did not find it.
//   2. It gets none that is known to have happened before it could have been added.

#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/fuse/notify/watch_scan.h"
#include "fuse-client/vfs/changes.h"

#include <kj/time.h>
#include <unordered_set>

namespace dfs {

inline constexpr uint64_t kRootNode = 1;

struct ChangeStamp {
  std::optional<ChangePosition>
      next;  // as in Change. None: it is a guess after a gap, for every watch
  kj::TimePoint latest = kj::origin<kj::TimePoint>();  // it happened no later
};

class WatchTable {
 public:
  WatchTable(const DirectoryPlaces& places, KernelEntries& kernel, InodeId root)
      : places_(places), kernel_(kernel), root_(root) {}
  KJ_DISALLOW_COPY(WatchTable);

  // --- finding watches. A program gets an inode's attributes before it adds one.
  void attributesTold(uint64_t node, kj::TimePoint now);
  bool mayHaveNew() const { return !told_.empty(); }
  struct ScanStart {
    kj::TimePoint at;
    ChangePosition position;  // of the feed
  };
  bool update(const WatchMasks& found, const ScanStart& previous, kj::TimePoint began);
  // True: there are new ones, and the feed must be read again from previous.position.
  bool setTrees(const std::vector<InodeId>& trees);
  // Of `notify=DIR`: whatever the kernel knows of their changes counts as watched. True: likewise.

  // --- using them
  std::vector<uint64_t> nodesOf(InodeId ino) const;  // that the kernel knows, the newest first
  uint32_t maskOf(uint64_t node, const ChangeStamp& stamp) const;
  bool leadsToWatch(InodeId directory) const {
    return !trees_.empty() || ancestors_.contains(directory);
  }
  bool concerns(const Change& change, const ChangeStamp& stamp) const;
  void served(const Change& change, const ChangeStamp& stamp);
  void startAgain();  // positions do, in another history
  void subscribe(ChangeQuery& query, bool wholeTrees) const;
  std::vector<uint64_t> watchedNodes() const;

 private:
  struct Interest {
    uint32_t mask;
    ChangePosition servedUpTo;
    kj::TimePoint since;
  };
  struct Watch {
    std::vector<Interest> interests;  // with different bits
    kj::TimePoint lastFound = kj::origin<kj::TimePoint>();
  };
  struct Told {
    kj::TimePoint first, last;
  };

  InodeId inodeOf(uint64_t node) const { return node == kRootNode ? root_ : inodeOfNode(node); }
  bool isDirectory(uint64_t node) const {
    return node == kRootNode || places_.placeOf(node) != nullptr;
  }
  std::vector<uint64_t> above(uint64_t node) const;  // as far as the kernel knows
  void findAncestors();

  const DirectoryPlaces& places_;
  KernelEntries& kernel_;
  const InodeId root_;
  std::unordered_map<uint64_t, Watch> watches_;  // by node
  std::unordered_set<InodeId> ancestors_;        // watched directories, and those above them
  std::vector<InodeId> trees_;
  ChangePosition treesServedUpTo_;
  std::unordered_map<uint64_t, Told> told_;  // by node, lately
  bool isToldComplete_ = true;
  ChangeQuery exact_, wide_;
};

}  // namespace dfs
