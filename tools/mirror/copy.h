#pragma once
// A mirror as its receiver sees it: its record, and the ways from one state to the next that need no
// source (E6, E7).
//
// Thread: the loop's. Owner: the command; it outlives its promises, one at a time.
// Errors: thrown as failCommand() does. All but add() and claim() REQUIRE one of these.
// Invariant: unless the record says `updating` or `demoted`, the tree equals its last copy. If that
// is sound (directory.h), they have the very same inodes.

#include "tools/mirror/directory.h"
#include "tools/mirror/gaps.h"
#include "tools/mirror/messages.h"

#include <set>

namespace dfs {

struct MirrorUpdate {
  uint64_t base = 0, identity = 0;  // of the source's snapshots that it leads from and to
  Time dataTime;
  StepPosition position;
  bool isResumable = true;  // otherwise its checkpoint only names it, for the rollback
};

class MirrorObserver {
  // As it is, it listens to nothing.
 public:
  virtual ~MirrorObserver() noexcept(false) = default;
  virtual void accepted() {}  // the source has agreed to an update
  virtual void expects(uint64_t /*bytes*/) {}
  virtual void progressed(const std::string& /*path*/, uint64_t /*bytes*/) {}
  virtual kj::Promise<void> diverged(const PathChange&) { return kj::READY_NOW; }
  virtual void keptDiverged(const SnapshotInfo&) {}
  virtual void differs(const std::string& /*path*/, const std::string& /*how*/) {}
};

class MirrorCopy {
 public:
  explicit MirrorCopy(MirrorDirectory& directory) : directory_(directory) {}
  KJ_DISALLOW_COPY(MirrorCopy);

  Task<Offsite::Evicted> add(MirrorInfo settings);  // seals the directory
  Task<bool> claim(bool force);                     // false: another receiver is at work
  MirrorDirectory& directory() { return directory_; }
  MirrorInfo& record() { return record_; }
  Task<void> save();
  Time now();  // the cluster's clock

  Task<bool> recover();
  // Cleans up after a receiver that died: undoes its update, unless that can be continued.
  // False: as rollBack().
  Task<void> applyRetention();  // also removes its temporary snapshots
  void markScheduled() { isScheduled_ = true; }
  // A source can provoke retries, so the copies of this run age out no others before their time.
  std::optional<MirrorUpdate> interruptedUpdate();  // that can be continued
  Task<std::optional<SnapshotInfo>> lastCopy();
  Task<MirrorGaps> gapsInLastCopy();

  struct Offer {
    std::vector<uint64_t> snapshots;  // the identities that a source may have too, best first
    std::vector<uint64_t> bases;      // those that it could be updated from
  };
  Task<Offer> offer();

  Task<bool> hasDiverged(uint64_t common, bool isBase, MirrorObserver& observer);
  // From the snapshot of that identity; 0: none. What differs is told to the observer. It changes
  // nothing. Throws (unsafe) if an update from that base would change a file outside.
  Task<bool> hasSetAsideSince(uint64_t identity);     // so it may lack what that snapshot has
  Task<void> keepDiverged(MirrorObserver& observer);  // in a held snapshot, which becomes its last
  Task<bool> follow(uint64_t common, bool isBase);
  // Ends a demotion, and if isBase makes that snapshot the last copy. False: as rollBack().
  Task<void> releaseFormerBase(uint64_t common);  // which it held while it was the source

  Task<void> beginUpdate();
  Task<void> saveCheckpoint(MirrorUpdate update);
  Task<void> commit(MirrorUpdate update, const MirrorGaps& gaps);  // which outlive the promise
  Task<bool> rollBack();
  // To the last copy, or an empty tree; nothing unless it is updating. False: that copy has lost
  // data, and the mirror is still updating. An update without a base ends that, as do these two:

  Task<std::optional<SnapshotInfo>> promote();  // returns the held snapshot for the way back
  Task<void> dissolve();                        // the same without that snapshot
  const MirrorGaps& gapsLeft() const {
    return gapsLeft_;
  }                     // by them; the MISSING files are gone, as are those that a rollback lacks
  Task<void> unseal();  // as it is

 private:
  Task<void> load();
  std::optional<std::pair<MirrorUpdate, bool>> checkpoint();  // and whether it can be resumed
  Task<void> dropCheckpoint();
  Task<void> removeMarks();
  Task<void> completeAs(SnapshotInfo copy);
  Task<bool> revertTo(SnapshotInfo copy);  // true: some inodes are new
  Task<bool> salvage();                    // rolls back what it can; false: it has left files out
  Task<bool> isEmpty(HeldInode top);
  Task<void> refuseOutsideLinks(uint64_t snapshot);
  void check(Errno err);

  MirrorDirectory& directory_;
  MirrorInfo record_;
  Time loadedAt_;
  uint64_t loadedMs_ = 0;
  bool isScheduled_ = false;
  std::set<InodeId> lostFiles_;  // of the last rollback
  MirrorGaps gapsLeft_;
};

}  // namespace dfs
