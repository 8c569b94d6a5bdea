#pragma once
// A mirror as its receiver sees it: its record, and the state transitions that need no source (E6,
// E7).
//
// Thread: the loop's.
// Owner: the command. The object outlives its promises, of which one runs at a time.
// Errors: thrown as failCommand() does.
// REQUIRES: add() or claim() has succeeded before any other call, unless the caller has filled in
// record() itself and changes nothing.
// Invariant: unless the record says `updating` or `demoted`, the tree equals its last copy. If that
// copy is sound (MirrorDirectory::isSound()), the two have the very same inodes.

#include "tools/mirror/directory.h"
#include "tools/mirror/gaps.h"
#include "tools/mirror/messages.h"

#include <set>

namespace dfs {

struct MirrorUpdate {
  uint64_t base = 0, identity = 0;
  // The identities of the source's snapshots that the update leads from and to.

  Time dataTime;
  StepPosition position;
  bool isResumable = true;
  // If false, the checkpoint only identifies the update, for the rollback.
};

class MirrorObserver {
  // The default implementations do nothing.
 public:
  virtual ~MirrorObserver() noexcept(false) = default;
  virtual void accepted() {}  // The source has agreed to an update.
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

  Task<Offsite::Evicted> add(MirrorInfo settings);
  // Makes the directory a mirror, which seals it against writes.

  Task<bool> claim(bool force);  // Returns false if another receiver is at work.
  MirrorDirectory& directory() { return directory_; }
  MirrorInfo& record() { return record_; }
  Task<void> save();
  Time now();  // Returns the time by the cluster's clock.

  Task<bool> recover();
  // Cleans up after a receiver that died, by undoing its update unless that can be continued.
  // Returns false in the same case as rollBack().

  Task<void> applyRetention();  // Also removes the mirror's temporary snapshots.
  void markScheduled() { isScheduled_ = true; }
  // Marks this run as scheduled, so that its copies age out no others before their time. Otherwise
  // a source could force that by provoking retries.

  std::optional<MirrorUpdate> interruptedUpdate();  // Returns only an update that can be continued.
  Task<std::optional<SnapshotInfo>> lastCopy();
  Task<MirrorGaps> gapsInLastCopy();

  struct Offer {
    std::vector<uint64_t> snapshots;
    // The identities of snapshots that a source may have too, best first.

    std::vector<uint64_t> bases;  // Those of them from which the mirror could be updated.
  };
  Task<Offer> offer();

  Task<bool> hasDiverged(uint64_t common, bool isBase, MirrorObserver& observer);
  // Returns true if the mirror has diverged from the snapshot with the identity `common`, which is
  // zero if there is no common one. It reports the differences to the observer, and changes
  // nothing. Throws (unsafe) if an update from that base would change a file outside the mirror.

  Task<bool> hasSetAsideSince(uint64_t identity);
  // Returns true if diverged contents were set aside after that snapshot, so that the tree may lack
  // what the snapshot has.

  Task<void> keepDiverged(MirrorObserver& observer);
  // Keeps the diverged contents in a held snapshot, which becomes the mirror's last copy.

  Task<bool> follow(uint64_t common, bool isBase);
  // Ends a demotion, and with `isBase` makes the snapshot `common` the last copy. Returns false in
  // the same case as rollBack().

  Task<void> releaseFormerBase(uint64_t common);
  // Releases the snapshot `common`, which this directory held while it was the source.

  Task<void> beginUpdate();
  Task<void> saveCheckpoint(MirrorUpdate update);
  Task<void> commit(MirrorUpdate update, const MirrorGaps& gaps);
  // REQUIRES: `gaps` outlives the promise.

  Task<bool> rollBack();
  // Rolls the tree back to the last copy, or to an empty tree. It does nothing unless the mirror is
  // updating. Returns false if that copy has lost data, in which case the mirror is still updating.
  // An update without a base ends that state, as do promote() and dissolve().

  Task<std::optional<SnapshotInfo>> promote();
  // Returns the snapshot that it holds for a later change back.

  Task<void> dissolve();  // Like promote(), but takes no such snapshot.
  const MirrorGaps& gapsLeft() const { return gapsLeft_; }
  // Returns the gaps that promote() or dissolve() has left. The MISSING files are gone, as are
  // those that a rollback could not restore.

  Task<void> unseal();  // Ends the mirror, and leaves the tree as it is.

 private:
  Task<void> load();
  std::optional<std::pair<MirrorUpdate, bool>> checkpoint();
  // Returns the checkpoint's update, and whether it can be resumed.

  Task<void> dropCheckpoint();
  Task<void> removeMarks();
  Task<void> completeAs(SnapshotInfo copy);
  Task<bool> revertTo(SnapshotInfo copy);  // Returns true if it has created inodes.
  Task<bool> salvage();  // Rolls back what it can. Returns false if it has left files out.
  Task<bool> isEmpty(HeldInode top);
  Task<void> refuseOutsideLinks(uint64_t snapshot);
  void check(Errno err);

  MirrorDirectory& directory_;
  MirrorInfo record_;
  Time loadedAt_;
  uint64_t loadedMs_ = 0;
  bool isScheduled_ = false;
  std::set<InodeId> lostFiles_;  // The files that the last rollback could not restore.
  MirrorGaps gapsLeft_;
};

}  // namespace dfs
