#pragma once
// Keeps the commands that a name server has answered but may not have on its disk, and sends them
// again to the next leader (Y9).
//
// Thread: the loop's. Owner: OpLog.
// Invariant: all commands are of one term and one session, in the order of their answers. That session is
// the current one, or until the first attach that of a crashed predecessor (U8).

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/cluster/moment.h"
#include "fuse-client/vfs/recovery_table.h"

#include <capnp/message.h>
#include <rpc-schema/mount_state.capnp.h>
#include <rpc-schema/namespace.capnp.h>

#include <deque>

namespace dfs {

class AnsweredCommands {
 public:
  void add(const Moment& at, kj::Own<capnp::MallocMessageBuilder> command);
  // `at` is the log position in the answer. The command must be complete as Session.applyAgain says.
  void confirm(const Moment& upTo);  // The log is on disk up to there.
  void clear() { forgetOldest(commands_.size()); }
  bool awaitRepeat(const Moment& term) const;  // They were answered in another term than this.

  Task<Moment> sendAgain(Env& env, schema::Session::Client server);
  // Returns the position in their term up to which they are known to be on disk, and forgets them
  // all. If it throws, the connection is lost, and they are kept. REQUIRES: awaitRepeat().

  void recordIn(Recorder recorder) { recorder_ = recorder; }
  void restore(schema::ClientState::Crash::Reader from);
  void dropInherited();  // The start of this process's session has synced their term.

 private:
  struct Answered {
    uint64_t index;
    kj::Own<capnp::MallocMessageBuilder> command;
  };

  size_t fill(schema::Session::ApplyAgainParams::Builder to, size_t from);  // Returns how many.
  void forgetOldest(size_t count);

  Moment term_;
  std::deque<Answered> commands_;
  uint64_t forgotten_ = 0;  // This is also the key of the first command's record.
  bool areInherited_ = false;
  Recorder recorder_;
};

}  // namespace dfs
