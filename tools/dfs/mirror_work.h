#pragma once
// What the verbs of `dfs mirror` do, and say, for one directory.
//
// Thread: main's, which runs the loop. Owner: the command; it outlives its promises.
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
  std::string timerPath;  // the directory in a mount, if systemd is to update it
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
  void expects(uint64_t bytes) override { job_.progress().expect(bytes); }
  void progressed(const std::string& path, uint64_t bytes) override;
  kj::Promise<void> diverged(const PathChange& change) override;
  void keptDiverged(const SnapshotInfo& snapshot) override;
  void differs(const std::string& path, const std::string& how) override;

  Task<MirrorDirectory::Records> open();
  Task<MirrorDirectory::Records> openMirror();  // throws unless it is one
  Task<void> createEmpty();
  Task<void> claim();
  Task<void> sealOrClaim(bool isMirror, bool demoted);
  SourceAddress addressOf(const std::string& source) const;
  MirrorChannel& connect(const std::string& source);
  RoundOptions roundOptions(const MirrorInfo& record) const;
  Task<RoundResult> runRounds(RoundOptions options);  // until the copy is of a fresh snapshot
  uint64_t bytesReceived();
  Task<void> update();
  Task<bool> updateIfSourceIsDemoted();
  Task<void> report(std::string line);
  void switchTimer(bool on);

  Job& job_;
  const MirrorOptions options_;
  const Operand operand_;
  std::optional<MirrorDirectory> directory_;
  std::optional<MirrorCopy> copy_;
  std::optional<SshConnection> connection_;
  uint64_t earlierBytes_ = 0;  // received on the connections before it
  bool sourceWasDemoted_ = false;
};

}  // namespace dfs
