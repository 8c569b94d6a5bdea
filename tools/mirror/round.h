#pragma once
// The receiver's conversations with the source (README.md has the order of messages).
//
// Thread: the loop's. All arguments outlive the promises. Each function uses up its channel.
// Errors: thrown as failCommand() does.

#include "tools/mirror/channel.h"
#include "tools/mirror/copy.h"
#include "tools/mirror/step_applier.h"

namespace dfs {

struct RoundOptions {
  std::string sourcePath;      // as the source's machine names it
  uint64_t bytesPerSec = 0;    // 0: no limit
  bool keepsDiverged = false;  // as MirrorCopy::follow()
  bool restarts = false;       // an interrupted update is not continued
  bool full = false;           // everything is sent again
  bool onlyIfDemoted = false;  // the source, as before a planned switch
};

enum class RoundResult {
  UPDATED,
  SOURCE_IS_MIRROR,  // this side is demoted, and the other not promoted yet: nothing was done
  SOURCE_IS_ACTIVE,  // with onlyIfDemoted: likewise
};

class MirrorRound {
  // One update of a claimed mirror. After a failure the record has the error, and the tree is the
  // last copy again, unless a checkpoint lets the next round continue.
 public:
  MirrorRound(MirrorCopy& copy, MirrorChannel& channel, RoundOptions options,
              MirrorObserver& observer)
      : copy_(copy), channel_(channel), options_(kj::mv(options)), observer_(observer) {}
  KJ_DISALLOW_COPY(MirrorRound);

  Task<RoundResult> run();
  bool sourceIsDemoted() const { return sourceIsDemoted_; }  // false until it has answered
  bool hasResumed() const { return hasResumed_; }  // then the copy is as old as that update

 private:
  Task<RoundResult> update();
  Task<MirrorUpdate> start(uint64_t base, std::optional<MirrorUpdate> interrupted);
  Task<void> receiveSteps(MirrorUpdate update);
  Task<void> cleanUp(kj::Exception failure);

  MirrorCopy& copy_;
  MirrorChannel& channel_;
  const RoundOptions options_;
  MirrorObserver& observer_;
  std::optional<StepApplier> applier_;
  bool sourceIsDemoted_ = false, hasResumed_ = false;
};

Task<kj::Own<IncomingMirrorMessage>> greetSource(MirrorChannel& channel, uint64_t mirror,
                                                 RoundOptions options,
                                                 std::vector<uint64_t> bases = {},
                                                 uint64_t pending = 0);  // returns its welcome

Task<void> forgetAtSource(MirrorChannel& channel, uint64_t mirror, RoundOptions options);

}  // namespace dfs
