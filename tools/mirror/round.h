#pragma once
// The receiver's conversations with the source (README.md has the order of messages).
//
// Thread: the loop's. All arguments outlive the promises. Each function uses up its channel.
// Errors: thrown as failCommand() does.

#include "tools/mirror/channel.h"
#include "tools/mirror/copy.h"
#include "tools/mirror/states.h"
#include "tools/mirror/step_applier.h"

namespace dfs {

struct RoundOptions {
  std::string sourcePath;      // The path as the source's machine names it.
  uint64_t bytesPerSec = 0;    // Zero means no limit.
  bool keepsDiverged = false;  // Diverged contents are kept in a held snapshot, instead of refused.
  bool restarts = false;       // An interrupted update is not continued.
  bool full = false;           // The update uses no base, and compares everything.
  MirrorRequest request = MirrorRequest::SYNC;

  struct NewSource {
    std::string address;
    MirrorSettings settings;
  };
  std::optional<NewSource> newSource = {};
  // It goes into the mirror's record once that source has agreed.
};

enum class RoundResult {
  UPDATED,
  SKIPPED,  // transition() includes no update.
  BLOCKED,  // The base has lost data that cannot be fetched. The next round uses no base.
};

class MirrorRound {
  // One update of a claimed mirror, if the table of states allows it. It changes the tree only
  // after the source has agreed. After a failure the record has the error, and the tree is the last
  // copy again, unless a checkpoint lets the next round continue.
 public:
  MirrorRound(MirrorCopy& copy, MirrorChannel& channel, RoundOptions options,
              MirrorObserver& observer)
      : copy_(copy), channel_(channel), options_(kj::mv(options)), observer_(observer) {}
  KJ_DISALLOW_COPY(MirrorRound);

  Task<RoundResult> run();
  MirrorTransition transition() const { return transition_; }
  // The action is ASK_SOURCE until the source has answered.

  bool hasAskedToStart() const { return hasAskedToStart_; }
  // If true, the source may hold a snapshot for this round.

  const MirrorGaps& gaps() const { return gaps_; }  // Returns the gaps that the update has left.
  bool hasResumed() const { return hasResumed_; }
  // If true, the copy is as old as the interrupted update that was resumed.

 private:
  using Welcome = schema::MirrorMessage::Welcome::Reader;

  Task<RoundResult> converse();
  Task<SourceKind> kindOfSource(Welcome welcome, std::vector<uint64_t> offered);
  Task<RoundResult> update(Welcome welcome, std::optional<MirrorUpdate> interrupted);
  Task<bool> checkDivergence(Welcome welcome);
  // Returns true if the mirror has diverged, and may follow the source anyway.

  Task<MirrorUpdate> start(uint64_t base, std::optional<MirrorUpdate> interrupted);
  Task<void> accept();
  Task<MirrorUpdate> receiveSteps(MirrorUpdate update);
  // Returns the update as of its last checkpoint.

  Task<MirrorUpdate> fillGaps(MirrorUpdate update);
  // Also returns the update as of its last checkpoint.

  Task<void> confirm();
  Task<void> cleanUp(kj::Exception failure);

  MirrorCopy& copy_;
  MirrorChannel& channel_;
  RoundOptions options_;
  MirrorObserver& observer_;
  MirrorTransition transition_;
  std::optional<StepApplier> applier_;
  MirrorGaps gaps_;
  bool hasAskedToStart_ = false, hasResumed_ = false;
};

struct MirrorGreeting {
  uint64_t mirror = 0;
  MirrorCopy::Offer offer = {};
  uint64_t pending = 0;  // The identity of the snapshot of an interrupted update.
  bool isDemoted = false;
};
Task<kj::Own<IncomingMirrorMessage>> greetSource(MirrorChannel& channel, RoundOptions options,
                                                 MirrorGreeting greeting);
// Returns the source's welcome message.

SourceKind plainKindOf(schema::MirrorMessage::Welcome::Reader welcome);
// Returns the kind of the source as any mirror but a demoted one sees it.

Task<void> forgetAtSource(MirrorChannel& channel, uint64_t mirror, RoundOptions options);

}  // namespace dfs
