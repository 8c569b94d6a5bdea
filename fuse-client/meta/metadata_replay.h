#pragma once
// Repeats, in a new session, the metadata changes that programs were told of and that the ended session had not committed (D5).
//
// Thread: the loop's. Owner: the promise of its one run.
// Invariants:
//   1. Each step first checks that it still applies, so one that the name server already has does no harm.
//   2. Nothing that others have created or changed since is replaced, renamed, removed or made more accessible.
//   3. Nothing is repeated once a lock that was held at the time has passed on.

#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/last_use.h"

#include <capnp/message.h>

#include <map>
#include <set>

namespace dfs {

class MetadataReplay {
 public:
  using Step = LoggedCommand;

  MetadataReplay(Session& session, Mutations& mutations, std::vector<Step> steps, WorkOrigin origin)
      : session_(session), mutations_(mutations), steps_(kj::mv(steps)), origin_(kj::mv(origin)) {}
  // REQUIRES: at least one step.

  Task<bool> run();
  // False: some steps were left out or went to another name; the log has their paths.

 private:
  struct Current {
    uint32_t mode;
    Time ctime;
  };
  // The steps that these take are members.
  Task<void> findChanged();
  Task<Errno> repeat(Step& step);
  Task<Errno> create(Step& step);
  Task<Errno> renameOrRemove(Step& step);
  Task<Errno> narrowMode(Step& step);
  Task<Errno> send(schema::Command::Reader command);
  Task<InodeId> named(InodeId directory, std::string name);  // 0: nothing
  Task<Outcome<Current>> current(InodeId ino);

  Session& session_;
  Mutations& mutations_;
  std::vector<Step> steps_;
  const WorkOrigin origin_;
  std::set<InodeId> changed_;                // by others
  std::map<InodeId, std::string> diverted_;  // created under this name, because theirs was taken
};

OpLog::Replay metadataReplayOf(Session& session, Mutations& mutations, WorkOrigin origin);

}  // namespace dfs
