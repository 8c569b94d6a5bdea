#pragma once
// Applies steps to a mirror's tree (E8). Names change in order; contents and attributes follow in
// the background.
//
// Thread: the loop's.
// Owner: the round. The applier outlives its promises, of which one runs at a time.
// Errors: thrown as failCommand() does; kExitUnsafe if a step does not fit the tree.
// Invariants:
//   1. Whatever the steps are, it changes only inodes of the tree and those that it has created.
//   2. The steps since the last sync() can be applied again after a crash, with the same result.

#include "tools/mirror/base_locator.h"
#include "tools/mirror/gaps.h"
#include "tools/mirror/inode_writer.h"
#include "tools/mirror/moved_files.h"
#include "tools/mirror/parking.h"
#include "tools/mirror/stale_directories.h"

#include <deque>
#include <set>

namespace dfs {

class StepApplier {
 public:
  StepApplier(MirrorDirectory& directory, std::optional<HeldInode> base, uint64_t update,
              uint64_t cloneSource = 0);
  // `base` is the top of a snapshot that has the very inodes of the tree, and is not set for an
  // empty tree. `update` is an id that is the same in each run of one update, and differs between
  // updates. `cloneSource` is the id of the snapshot from which clone steps take their contents.

  KJ_DISALLOW_COPY(StepApplier);

  void replace(HeldInode snapshot);
  // Prepares an update without a base, which may then reuse the data of `snapshot`, and keeps
  // directories.

  void keepPreviousFrom(HeldInode lastCopy) { previous_.emplace(directory_, kj::mv(lastCopy)); }
  // A new file that the source cannot read gets the contents that its path has in `lastCopy`.

  Task<void> clear();
  // Call it before an update without a base, unless that update is being continued.

  void resume() { moved_.addAll(); }
  // Treats all files as moved, since it is not known which ones the interrupted run has moved.

  Task<void> apply(schema::MirrorStep::Reader step);  // REQUIRES: `step` outlives the promise.
  Task<void> sync();
  Task<void> finish();  // Syncs, removes what is still parked, and converts the moved files.
  Task<bool> settle();
  // Call it after a failure, to wait for the remaining background work. Returns false if a call has
  // timed out, and so may yet take effect.

  bool hasMarkedFiles() const { return hasMarkedFiles_; }
  // Returns true if the applier has seen or set the mark of a gap (gaps.h).

  bool hasCreatedInodes() const { return hasCreatedInodes_; }
  const std::set<InodeId>& lostFiles() const { return lostFiles_; }
  // Returns the files that could not be cloned, because their data is lost.

  std::string currentPath() const { return open_.empty() ? "" : open_.back()->path(); }

 private:
  struct Background {
    kj::Promise<Errno> work;
    std::string path;
    size_t bytes;
  };

  Task<void> detach(std::string name, bool parks);
  Task<Errno> park(Spot spot);
  Task<void> open();
  Task<void> attach(std::string name);
  Task<void> create(schema::MirrorStep::Create::Reader step);
  Task<Outcome<kj::Own<InodeWriter>>> make(HeldInode parent, std::string name,
                                           schema::MirrorNode::Reader node, std::string path);
  Task<Outcome<kj::Own<InodeWriter>>> makeLinked(HeldInode parent, std::string name,
                                                 schema::MirrorNode::Reader node, std::string path);
  Task<void> clone(schema::MirrorStep::Clone::Reader from);
  Task<void> reuse(schema::MirrorRange::Reader range);
  Task<void> close(schema::MirrorStep::Reader step);
  Task<void> noteIfMarked();
  Task<void> skip();
  Task<std::optional<HeldInode>> previousVersion();

  InodeWriter& current();
  std::string newEntryPath(const std::string& name);
  // Returns the path of a new entry in current().

  kj::Promise<Outcome<HeldInode>> lookUp(const HeldInode& parent, const std::string& name);
  Task<void> inBackground(kj::Promise<Errno> work, size_t bytes = 0);
  Task<void> awaitOldest();
  void check(const std::string& path, Errno err);

  MirrorDirectory& directory_;
  Vfs& vfs_;
  const uint64_t update_, cloneSource_;
  BaseLocator located_;
  Parking parking_;
  MovedFiles moved_{directory_};
  std::optional<BaseLocator> replaced_;  // replace() sets this and stale_.
  std::optional<StaleDirectories> stale_;
  std::optional<BaseLocator> previous_;
  LossCheck losses_{vfs_};
  std::set<InodeId> lostFiles_;
  std::vector<kj::Own<InodeWriter>> open_;
  std::deque<Background> background_;
  size_t backgroundBytes_ = 0;
  bool hasCreatedInodes_ = false, hasTimedOut_ = false, hasMarkedFiles_ = false;
  bool isCurrentNew_ = false, isCurrentMarked_ = false;
};

}  // namespace dfs
