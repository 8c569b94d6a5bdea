#pragma once
// The calls that a replay makes to the name server. They pass the OpLog, which waits for the replay.
//
// Thread: the loop's. Owner: MetadataReplay; it outlives its promises.

#include "fuse-client/meta/mutations.h"

#include <optional>
#include <set>

namespace dfs {

class ConditionalCommands {
 public:
  ConditionalCommands(Session& session, Mutations& mutations)
      : session_(session), mutations_(mutations) {}

  Task<Outcome<VersionChanges>> apply(schema::Command::Reader command, Precondition precondition);
  // CHANGED: the precondition does not hold. IO: the session has ended first, and the command may
  // be sent again. No versions: the reply was lost with the session. `command` outlives the task.

  struct State {
    uint64_t version = 0;  // 0: it does not exist
    uint32_t mode = 0, links = 0;
    bool isFile = false;
  };
  Task<State> stateOf(InodeId ino);  // waits for its lease holder
  Task<std::optional<std::set<uint64_t>>> appliedRequests(SessionId ended);  // none: unknown

 private:
  Session& session_;
  Mutations& mutations_;
};

}  // namespace dfs
