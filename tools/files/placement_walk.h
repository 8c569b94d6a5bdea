#pragma once
// Walks a tree, and finds out for each file whether its blocks are where its policy wants them.
//
// Thread: the loop's. Owner: the verb; a walk outlives its promise, and the job outlives the walk.
// Invariants:
//   1. It does not wait for mounts that write files, and passes over what vanishes.
//   2. Memory grows with the depth of the tree, not with its size.
// Errors: those of one entry go to skipped(); those of the cluster are thrown.

#include "fuse-client/vfs/policies.h"
#include "tools/files/job.h"

namespace dfs {

inline bool hasVanished(Errno err) {
  return err == Errno::NO_ENT || err == Errno::STALE;
}

class PlacementWalk {
 public:
  PlacementWalk(Job& job, Operand top);
  virtual ~PlacementWalk() noexcept(false) = default;
  Task<void> through(HeldInode top);  // once

 protected:
  virtual kj::Promise<void> found(HeldInode file, FilePlacement placement, Operand name) = 0;
  // For several files at a time. A misplaced file with hard links comes once, unless there are more
  // than a million of these.
  virtual void skipped(const Operand& name, const std::string& reason) = 0;
  virtual bool isStopped() const { return false; }

  Job& job_;
  const Operand top_;

 private:
  Task<void> examine(HeldInode file, std::string path);
  void failed(const std::string& path, Errno err);

  std::set<InodeId> linked_;
};

class PlacementSurvey final : public PlacementWalk {
  // Sums up, and changes nothing.
 public:
  using PlacementWalk::PlacementWalk;

  uint64_t files = 0, bytes = 0, underReplicatedBytes = 0;  // misplaced ones
  std::set<StoragePolicy> unmet;                            // the policies of these files
  std::set<StoragePolicy> inUse;                            // those of all files with data
  uint64_t unseen = 0;                                      // entries that could not be examined

  std::string misplacedText() const;  // "3 files (1.5 GiB)"
  std::string unseenText() const;

 private:
  kj::Promise<void> found(HeldInode file, FilePlacement placement, Operand name) override;
  void skipped(const Operand& name, const std::string& reason) override;

  std::string firstUnseen_;
};

}  // namespace dfs
