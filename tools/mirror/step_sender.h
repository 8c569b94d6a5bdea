#pragma once
// Turns the differences between two snapshots into the steps that change one into the other (E8).
//
// Thread: the loop's.
// Owner: the round. The object outlives its promise, and the directory outlives it.
// Errors: thrown as failCommand() does.
// Invariants:
//   1. The same two snapshots always give the same changes, so a position is valid in any later
//      run.
//   2. Without a difference it sends nothing. Otherwise its last step sets the top's attributes.
//   3. Memory grows with the depth of the tree, not with its size or the number of changes.

#include "fuse-client/paths/snapshot_diff.h"
#include "tools/mirror/step_reader.h"

#include <deque>

namespace dfs {

struct StepOptions {
  bool clones = false;  // The receiver has the snapshots, so contents are sent by reference.
  uint64_t checkpointBytes = 64U << 20;
  uint64_t checkpointMs = 10'000;
  MirrorAsker* asker = nullptr;
  // Set for an update without a base, if the receiver may have the data. It outlives the sender.

  bool skipsLost = false;
  // If set, a file that cannot be read gets the step `skip`. Otherwise the run fails.
};

class StepSender {
 public:
  using Sink = kj::Function<kj::Promise<void>(schema::MirrorMessage::Reader)>;
  // A sink receives steps and checkpoints, one at a time. Each message lives until the sink's
  // promise resolves.

  StepSender(MirrorDirectory& directory, DiffScope scope, StepOptions options, Sink sink);
  KJ_DISALLOW_COPY(StepSender);

  Task<void> run(StepPosition resume = {});
  Task<void> sendFiles(HeldInode top, std::vector<std::string> paths);
  // Sends the answer to a `fetch` message, and is called instead of run(). `top` is the snapshot's
  // top directory. REQUIRES: the scope has no base.

 private:
  enum class Pass { PARK, REMOVE, BUILD };
  struct Level {
    DiffEntry directory;
    bool isOpen = false;  // The receiver has the directory open.
  };
  struct Queued {
    kj::Promise<MirrorBatch> batch;
    uint64_t weight;
  };

  Task<void> runPass(Pass pass);
  static bool belongsTo(Pass pass, const DiffEntry& entry);
  bool isSkipping();
  void count(const DiffEntry& entry);

  Task<void> detach(Pass pass, DiffName name);
  Task<void> build(DiffEntry entry, bool skips);
  Task<void> openLevels();
  Task<void> closeLevels(InodeId downTo, bool skips);
  Task<void> open(DiffEntry entry);
  Task<void> locate(DiffName name);
  Task<void> sendContents(DiffEntry entry);
  Task<void> sendBlock(DiffEntry entry, uint64_t index);
  Task<MirrorBatch> unlessLost(kj::Promise<MirrorBatch> reading, DiffName file);
  Task<std::optional<DiffName>> findWhole(BaseLocator& locator, std::string path);
  Task<void> closeTop();

  kj::Promise<void> enqueue(OutgoingMirrorMessage message);
  Task<void> enqueue(kj::Promise<MirrorBatch> batch, uint64_t bytes = 0);
  Task<void> drainTo(uint64_t weight);
  Task<void> offerCheckpoint(uint64_t block);

  MirrorDirectory& directory_;
  const DiffScope scope_;
  const StepOptions options_;
  Sink sink_;

  std::optional<DiffReader> reader_;  // The reader of the current pass.
  StepPosition resume_, done_;
  std::vector<Level> levels_;  // The directories around the current change.
  std::optional<std::string> located_;
  std::deque<Queued> queue_;  // The batches being read, in the order in which they are sent.
  uint64_t queuedWeight_ = 0;
  InodeId skipped_;  // The last file that has turned out to be unreadable.
  bool hasTimedOut_ = false;
  // A read has timed out on a store that is down, so further files are checked before they are
  // read.

  bool sendsCheckpoints_ = true;
  uint64_t bytesSinceCheckpoint_ = 0, checkpointedMs_ = 0;
};

}  // namespace dfs
