#pragma once
// A command that was acknowledged to a program and waits in the OpLog, with what a replay needs (D5).
//
// Thread: the loop's.

#include "common/posix/inode_version.h"
#include "fuse-client/meta/quota_credits.h"
#include "fuse-client/vfs/vfs.h"

#include <capnp/message.h>
#include <rpc-schema/mount_state.capnp.h>

#include <map>
#include <set>

namespace dfs {

struct LoggedCommand {
  kj::Own<capnp::MallocMessageBuilder> command;
  InodeId subject;               // what it creates, renames, removes or changes
  uint32_t mode = 0;             // of the subject afterwards
  InodeId made;                  // by a create
  uint64_t grant = 0;            // the sequence of the lease on that; 0: none
  InodeId replaced = {};         // by a rename
  QuotaCharge charge = {};       // of a create
  uint32_t modeBefore = 0;       // of the subject
  VersionChanges versions = {};  // as predicted, of all that it touches. `after` may be 0: unknown

  schema::Command::Builder root() { return command->getRoot<schema::Command>(); }
  void toWire(schema::Session::Ordered::Builder to);

  void save(schema::ClientState::QueuedCommand::Builder to);
  static LoggedCommand restore(schema::ClientState::QueuedCommand::Reader from);
  // Without `made` and `charge`, which end with the session.
};

struct ReplayResult {
  std::set<InodeId> lost =
      {};  // by steps that were left out or went to another name; the log has their paths
  std::set<InodeId> unprotected = {};  // a change of their mode or owner was left out
  std::set<InodeId> misplaced = {};    // their move to another directory was
  std::set<InodeId> unremoved = {};    // their removal was
  std::map<InodeId, EntryName> unfinishedSaves = {};  // files, and the names that they were to take
};

}  // namespace dfs
