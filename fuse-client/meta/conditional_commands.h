#pragma once
// The calls that a replay makes to the name server. They bypass the OpLog, which waits for the
// replay.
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
  // Fails with CHANGED if the precondition does not hold. Fails with IO if the session has ended
  // first; the command may then be sent again. Yields no versions if the command was applied but
  // its reply was lost with the session. `command` must outlive the task.

  struct State {
    uint64_t version = 0;  // Zero means that the inode does not exist.
    uint32_t mode = 0, links = 0;
    bool isFile = false;
  };
  Task<State> stateOf(InodeId ino);  // Waits for the holder of the inode's lease.
  Task<std::optional<std::set<uint64_t>>> appliedRequests(SessionId ended);
  // Yields the sequence numbers of the ended session's applied requests, or null if they are
  // unknown.

 private:
  Session& session_;
  Mutations& mutations_;
};

}  // namespace dfs
