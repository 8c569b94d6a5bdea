#pragma once
// A mirror as its receiver sees it: its record, and the ways from one state to the next that need no
// source (E6, E7).
//
// Thread: the loop's. Owner: the command; it outlives its promises, one at a time.
// Errors: thrown as failCommand() does. All but add() and claim() REQUIRE one of these.
// Invariant: unless the record says `updating` or `demoted`, the tree has the very inodes of its
// last copy, unchanged.

#include "fuse-client/paths/snapshot_diff.h"
#include "tools/mirror/directory.h"
#include "tools/mirror/messages.h"

namespace dfs {

struct MirrorUpdate {
  uint64_t base = 0, identity = 0;  // of the source's snapshots that it leads from and to
  Time dataTime;
  StepPosition position;
};

class MirrorObserver {
  // As it is, it listens to nothing.
 public:
  virtual ~MirrorObserver() noexcept(false) = default;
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

  Task<void> add(MirrorInfo settings);  // seals the directory
  Task<bool> claim(bool force);         // false: another receiver is at work
  MirrorDirectory& directory() { return directory_; }
  MirrorInfo& record() { return record_; }
  Task<void> save();
  Time now();  // the cluster's clock

  Task<void> recover();
  // Cleans up after a receiver that died: undoes its update, unless that can be continued.
  Task<void> applyRetention();  // also removes its temporary snapshots
  void markScheduled() { isScheduled_ = true; }
  // A source can provoke retries, so the copies of this run age out no others before their time.
  std::optional<MirrorUpdate> interruptedUpdate() const;
  Task<std::optional<SnapshotInfo>> lastCopy();
  Task<std::vector<uint64_t>> bases();  // the identities that it could be updated from, best first

  Task<void> follow(uint64_t base, bool keepsDiverged, MirrorObserver& observer);
  // Makes the snapshot of that identity the last copy; 0: the tree is to be replaced whole.
  // What differs from it is told to the observer. It then throws (unsafe), unless keepsDiverged.

  Task<void> beginUpdate();
  Task<void> saveCheckpoint(MirrorUpdate update);
  Task<void> commit(MirrorUpdate update);
  Task<void> rollBack();  // to the last copy, or an empty tree; nothing unless it is updating

  Task<std::optional<SnapshotInfo>> promote();  // returns the held snapshot for the way back
  Task<void> unseal();

 private:
  Task<void> load();
  Task<void> completeAs(SnapshotInfo copy);
  Task<bool> revertTo(SnapshotInfo copy);  // true: some inodes are new
  Task<bool> hasDiverged(std::optional<SnapshotInfo> common, MirrorObserver& observer);
  Task<void> refuseOutsideLinks(uint64_t snapshot);
  void check(Errno err);

  MirrorDirectory& directory_;
  MirrorInfo record_;
  Time loadedAt_;
  uint64_t loadedMs_ = 0;
  bool isScheduled_ = false;
};

}  // namespace dfs
