#pragma once
// Replays, in a new session, the metadata changes that were acknowledged to programs but that the
// ended session had not committed (D5).
//
// Thread: the loop's. Owner: the promise of its one run.
// Invariants:
//   1. It only adds names and changes attributes, because other mounts may have seen any name that
//      the name server has.
//   2. A change of attributes carries the version that it expects (X2), so nothing that others have
//      changed is made more accessible.
//   3. A step that the name server has applied is not sent again.
//   4. No step begins once a lock that was held when the steps were queued has passed to another
//      session.

#include "fuse-client/meta/conditional_commands.h"
#include "fuse-client/remote/last_use.h"

#include <map>

namespace dfs {

class MetadataReplay {
 public:
  using Step = LoggedCommand;

  MetadataReplay(Session& session, Mutations& mutations, std::vector<Step> steps, WorkOrigin origin)
      : session_(session),
        server_(session, mutations),
        steps_(kj::mv(steps)),
        origin_(kj::mv(origin)) {}
  // REQUIRES: there is at least one step.

  Task<ReplayResult> run();

 private:
  // A Step that is passed to one of these functions must outlive the task.
  Task<void> dropApplied();
  Task<size_t> guessApplied();
  // Counts the applied steps when the name server has no record of the session.
  Task<void> drop(Step& step, bool isLastOfSubject);  // The step is a removal or a rename.
  Task<Errno> repeat(Step& step);
  Task<bool> hasLockPassed(InodeId subject);
  Task<Errno> create(Step& step);
  Task<Errno> changeAttributes(Step& step);
  Task<Errno> narrowMode(Step& step);
  Task<Errno> chmod(Step& step, uint32_t mode, Precondition::Expected subject);
  // Uses the step's credentials.

  Task<Errno> send(schema::Command::Reader command, Precondition precondition);
  Precondition::Expected expected(InodeId ino) const;
  void noteLost(Step& step);
  Task<std::string> pathOf(Step& step);

  Session& session_;
  ConditionalCommands server_;
  std::vector<Step> steps_;
  const WorkOrigin origin_;
  // The versions and modes that this mount's own work has left. A replayed step gets a later time
  // than was predicted.
  std::map<InodeId, uint64_t> versions_;
  std::map<InodeId, uint32_t> modes_;
  std::set<InodeId> diverted_;
  // Inodes that were created private and under another name, because their name was taken.

  ReplayResult result_;
};

}  // namespace dfs
