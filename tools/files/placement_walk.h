#pragma once
// Walks a tree, and finds out for each file whether its blocks are where its policy wants them.
//
// Thread: the loop's.
// Owner: the subcommand. A walk outlives its promise, and the job outlives the walk.
// Invariants:
//   1. The walk does not wait for mounts that write files, and skips entries that vanish.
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
  Task<void> through(HeldInode top);  // Call it only once.

 protected:
  virtual kj::Promise<void> found(HeldInode file, FilePlacement placement, Operand name) = 0;
  // Called for several files at a time. A misplaced file with hard links is reported once, unless
  // there are more than a million such files.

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
  // Adds up the misplaced data, and changes nothing.
 public:
  using PlacementWalk::PlacementWalk;

  uint64_t files = 0, bytes = 0, underReplicatedBytes = 0;  // These count only misplaced data.
  std::set<StoragePolicy> unmet;                            // The policies of the misplaced files.
  std::set<StoragePolicy> inUse;  // The policies of all files that have data.
  uint64_t unseen = 0;            // The number of entries that could not be examined.

  std::string misplacedText() const;  // For example "3 files (1.5 GiB)".
  std::string unseenText() const;

 private:
  kj::Promise<void> found(HeldInode file, FilePlacement placement, Operand name) override;
  void skipped(const Operand& name, const std::string& reason) override;

  std::string firstUnseen_;
};

}  // namespace dfs
