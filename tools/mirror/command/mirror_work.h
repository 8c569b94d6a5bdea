#pragma once
// What the subcommands of `dfs mirror` do, and print, for one directory.
//
// Thread: main's, which runs the loop. Owner: the command. The object outlives its promises.
// Errors: thrown as failCommand() does.

#include "tools/files/job.h"
#include "tools/mirror/round.h"
#include "tools/mirror/ssh.h"

namespace dfs {

struct MirrorOptions {
  std::string source;
  std::optional<uint32_t> everySec, keep;
  std::optional<uint64_t> bytesPerSec;
  bool json = false, quiet = false;
  bool yes = false, due = false, restart = false, full = false, offline = false, planned = false;
  std::string timerPath;  // The directory's path in a mount, if a systemd timer is to update it.
};

class MirrorWork final : private MirrorObserver {
 public:
  MirrorWork(Job& job, MirrorOptions options, Operand operand)
      : job_(job), options_(kj::mv(options)), operand_(kj::mv(operand)) {}

  Task<void> add();
  Task<void> sync();
  Task<void> status();
  Task<void> verify();
  Task<void> promote();
  Task<void> demote();
  Task<void> remove();

 private:
  void accepted() override;
  void expects(uint64_t bytes) override { job_.progress().expect(bytes); }
  void progressed(const std::string& path, uint64_t bytes) override;
  kj::Promise<void> diverged(const PathChange& change) override;
  void keptDiverged(const SnapshotInfo& snapshot) override;
  void differs(const std::string& path, const std::string& how) override;

  Task<MirrorDirectory::Records> open();
  Task<MirrorDirectory::Records> openMirror();  // Throws unless the directory is a mirror.
  MirrorTransition transition(const std::optional<MirrorInfo>& record, MirrorRequest request,
                              SourceKind source = SourceKind::UNASKED) const;
  // Throws if the table of states refuses the request.

  Task<void> claim();
  Task<MirrorTransition> takeOver(MirrorRequest request);
  // Claims the mirror, even if another command holds it.

  MirrorSettings withOptions(MirrorSettings settings) const;
  Task<void> seal(MirrorState state);
  Task<void> changeSettings();
  Task<std::optional<Spot>> prepareDirectory();  // Returns the directory if it has created it.
  Task<void> sealAndUpdate();
  Task<void> addNew();
  Task<void> addAgain();

  MirrorChannel& connect(const std::string& source);
  RoundOptions roundOptions(const MirrorInfo& record, MirrorRequest request) const;
  Task<void> runRounds(RoundOptions options);  // Runs rounds until the copy is of a fresh snapshot.
  uint64_t bytesReceived();
  Task<void> update(RoundOptions options);
  Task<MirrorTransition> askBeforePromotion(MirrorRequest request);
  // Asks the source, and runs the last update if the promotion needs one.

  Task<void> releaseAtSource();

  Task<void> report(std::string line);
  Task<std::string> describePromoted(MirrorAction action);
  Task<void> warnIfRestored();
  void reportGaps(const MirrorGaps& gaps);  // If there are gaps, the command then exits with 3.
  Task<void> refuseGaps();
  void switchTimer(bool on);

  Job& job_;
  const MirrorOptions options_;
  const Operand operand_;
  std::optional<MirrorDirectory> directory_;
  std::optional<MirrorCopy> copy_;
  std::optional<SshConnection> connection_;
  uint64_t earlierBytes_ = 0;  // The bytes received on the connections before connection_.
  MirrorTransition answered_;  // The transition that the source's answer gave in the last round.
  MirrorGaps gaps_;            // The gaps that the last round left.
  bool hasAskedToStart_ = false, isAccepted_ = false;
  bool startsTimer_ = false;  // The timer is to be enabled once the source has accepted the mirror.
};

}  // namespace dfs
