#pragma once
// Repeats, in a new session, the metadata changes that programs were told of and that the ended session had not committed (D5).
//
// Thread: the loop's. Owner: the promise of its one run.
// Invariants:
//   1. Each step carries the versions that it expects, and the state machine checks them (X2). So
//      nothing that others have changed since is replaced, renamed, removed or made more accessible.
//   2. A step that the name server has applied is not sent again.
//   3. No step begins once a lock that was held at the time has passed on.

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
  // The steps that these take are members.
  Task<void> dropApplied();
  Task<size_t> guessApplied();  // how many steps, for a name server that does not know
  Task<Errno> repeat(Step& step);
  Task<Errno> create(Step& step);
  Task<void> logDiverted();  // at the end: later steps may rename or remove them
  Task<Errno> renameOrRemove(Step& step);
  Task<Errno> restoreMode(InodeId ino);  // of a diverted file that has got its final name
  Task<Errno> narrowMode(Step& step);
  Task<Errno> chmod(Step& step, uint32_t mode, Precondition::Expected subject);  // as its caller
  Task<Errno> send(schema::Command::Reader command, Precondition precondition);
  Precondition::Expected expected(InodeId ino) const;

  Session& session_;
  ConditionalCommands server_;
  std::vector<Step> steps_;
  const WorkOrigin origin_;
  // As this mount's own work has left them. A replayed step gets a later time than was predicted.
  std::map<InodeId, uint64_t> versions_;
  std::map<InodeId, uint32_t> modes_;
  std::map<InodeId, std::string> diverted_;  // created under this name, because theirs was taken
  std::set<InodeId> unprotected_;            // a change of their mode, ACL or owner was dropped
};

OpLog::Replay metadataReplayOf(Session& session, Mutations& mutations, WorkOrigin origin);

}  // namespace dfs
