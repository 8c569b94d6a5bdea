#pragma once
// Repeats, in a new session, the metadata changes that programs were told of and that the ended session had not committed (D5).
//
// Thread: the loop's. Owner: the promise of its one run.
// Invariants:
//   1. It only adds names and changes attributes. Others may have been shown any name that the name server has.
//   2. A change of attributes carries the version that it expects (X2), so nothing that others have changed is made more accessible.
//   3. A step that the name server has applied is not sent again.
//   4. No step begins once a lock that was held at the time has passed on.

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
  // REQUIRES: at least one step.

  Task<ReplayResult> run();

 private:
  // The steps that these take outlive their tasks.
  Task<void> dropApplied();
  // It counts the applied steps when the name server has no record of the session.
  Task<size_t> guessApplied();
  Task<void> drop(Step& step, bool isLastOfSubject);  // a removal or a rename
  Task<Errno> repeat(Step& step);
  Task<bool> hasLockPassed(InodeId subject);
  Task<Errno> create(Step& step);
  Task<Errno> changeAttributes(Step& step);
  Task<Errno> narrowMode(Step& step);
  Task<Errno> chmod(Step& step, uint32_t mode, Precondition::Expected subject);  // as its caller
  Task<Errno> send(schema::Command::Reader command, Precondition precondition);
  Precondition::Expected expected(InodeId ino) const;
  void noteLost(Step& step);
  Task<std::string> pathOf(Step& step);

  Session& session_;
  ConditionalCommands server_;
  std::vector<Step> steps_;
  const WorkOrigin origin_;
  // As this mount's own work has left them. A replayed step gets a later time than was predicted.
  std::map<InodeId, uint64_t> versions_;
  std::map<InodeId, uint32_t> modes_;
  std::set<InodeId> diverted_;  // created under another name, and private, because theirs was taken
  ReplayResult result_;
};

}  // namespace dfs
