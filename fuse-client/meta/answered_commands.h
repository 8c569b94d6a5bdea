#pragma once
// Keeps the commands that a name server has answered but may not have on its disk, and sends them
// again to the next leader (Y9).
//
// Thread: the loop's. Owner: OpLog.
// Invariant: all commands belong to one term and one session, and are in the order of their
// replies. That session is the current one or, until the first attach, that of a crashed
// predecessor (U8).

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
  // `at` is the log position in the reply. The command must be complete, as Session.applyAgain
  // requires.
  void confirm(const Moment& upTo);  // Forgets the commands up to there, which are on disk.
  void clear() { forgetOldest(commands_.size()); }
  bool awaitRepeat(const Moment& term) const;
  // Returns whether there are commands that were answered in a term other than `term`.

  Task<Moment> sendAgain(Env& env, schema::Session::Client server);
  // Sends the commands again, forgets them all, and returns the position in their term up to which
  // they are known to be on disk. If the connection is lost, it throws and keeps them.
  // REQUIRES: awaitRepeat().

  void recordIn(Recorder recorder) { recorder_ = recorder; }
  void restore(schema::ClientState::Crash::Reader from);
  void dropInherited();
  // Forgets a predecessor's commands, because the start of this process's session has synced their
  // term.

 private:
  struct Answered {
    uint64_t index;
    kj::Own<capnp::MallocMessageBuilder> command;
  };

  size_t fill(schema::Session::ApplyAgainParams::Builder to, size_t from);
  // Returns how many commands it has added.

  void forgetOldest(size_t count);

  Moment term_;
  std::deque<Answered> commands_;
  uint64_t forgotten_ = 0;  // This is also the key of the first command's record.
  bool areInherited_ = false;
  Recorder recorder_;
};

}  // namespace dfs
