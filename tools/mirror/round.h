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
  std::string sourcePath;      // as the source's machine names it
  uint64_t bytesPerSec = 0;    // 0: no limit
  bool keepsDiverged = false;  // in a held snapshot; otherwise diverged contents are refused
  bool restarts = false;       // an interrupted update is not continued
  bool full = false;           // it uses no base, and compares everything
  MirrorRequest request = MirrorRequest::SYNC;

  struct NewSource {
    std::string address;
    MirrorSettings settings;
  };
  std::optional<NewSource> newSource = {};  // for the record, once that source has agreed
};

enum class RoundResult {
  UPDATED,
  SKIPPED,  // transition() has no update in it
  BLOCKED,  // its base has lost data that cannot be fetched; the next round does without one
};

class MirrorRound {
  // One update of a claimed mirror, if the table of states has one. It changes the tree only after
  // the source has agreed. After a failure the record has the error, and the tree is the last copy
  // again, unless a checkpoint lets the next round continue.
 public:
  MirrorRound(MirrorCopy& copy, MirrorChannel& channel, RoundOptions options,
              MirrorObserver& observer)
      : copy_(copy), channel_(channel), options_(kj::mv(options)), observer_(observer) {}
  KJ_DISALLOW_COPY(MirrorRound);

  Task<RoundResult> run();
  MirrorTransition transition() const { return transition_; }  // ASK_SOURCE until it has answered
  bool hasAskedToStart() const { return hasAskedToStart_; }    // the source may hold a snapshot
  const MirrorGaps& gaps() const { return gaps_; }             // that the update has left
  bool hasResumed() const { return hasResumed_; }  // then the copy is as old as that update

 private:
  using Welcome = schema::MirrorMessage::Welcome::Reader;

  Task<RoundResult> converse();
  Task<SourceKind> kindOfSource(Welcome welcome, std::vector<uint64_t> offered);
  Task<RoundResult> update(Welcome welcome, std::optional<MirrorUpdate> interrupted);
  Task<bool> checkDivergence(Welcome welcome);  // true: it has diverged, and may follow
  Task<MirrorUpdate> start(uint64_t base, std::optional<MirrorUpdate> interrupted);
  Task<void> accept();
  Task<MirrorUpdate> receiveSteps(MirrorUpdate update);  // returns it as of its last checkpoint
  Task<MirrorUpdate> fillGaps(MirrorUpdate update);      // likewise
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
  uint64_t pending = 0;  // the identity of an interrupted update
  bool isDemoted = false;
};
Task<kj::Own<IncomingMirrorMessage>> greetSource(MirrorChannel& channel, RoundOptions options,
                                                 MirrorGreeting greeting);  // returns its welcome

SourceKind plainKindOf(
    schema::MirrorMessage::Welcome::Reader welcome);  // for any but a demoted one

Task<void> forgetAtSource(MirrorChannel& channel, uint64_t mirror, RoundOptions options);

}  // namespace dfs
