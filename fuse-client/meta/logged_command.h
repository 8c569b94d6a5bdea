#pragma once
// A command that was acknowledged to a program and waits in the OpLog, with the information that a
// replay needs (D5).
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
  InodeId subject;          // The inode that the command creates, renames, removes or changes.
  uint32_t mode = 0;        // The subject's mode afterwards.
  InodeId made;             // The inode that a create makes.
  uint64_t grant = 0;       // The grant number of the lease on `made`, or 0 if there is none.
  InodeId replaced = {};    // The inode that a rename replaces.
  QuotaCharge charge = {};  // The quota charge of a create.
  uint32_t modeBefore = 0;  // The subject's mode before the command.
  VersionChanges versions = {};
  // The predicted versions of all inodes that the command touches. An `after` of 0 means unknown.

  schema::Command::Builder root() { return command->getRoot<schema::Command>(); }
  void toWire(schema::Session::Ordered::Builder to);

  void save(schema::ClientState::QueuedCommand::Builder to);
  static LoggedCommand restore(schema::ClientState::QueuedCommand::Reader from);
  // Does not restore `made` and `charge`, which end with the session.
};

struct ReplayResult {
  std::set<InodeId> lost = {};
  // The inodes and names concerned by steps that were skipped or diverted to another name. The
  // mount logs their paths.

  std::set<InodeId> unprotected = {};  // Inodes whose change of mode or owner was skipped.
  std::set<InodeId> misplaced = {};    // Inodes whose move to another directory was skipped.
  std::set<InodeId> unremoved = {};    // Inodes whose removal was skipped.
  std::map<InodeId, EntryName> unfinishedSaves = {};
  // Files whose rename over another file was skipped, with the names that they were to take.
};

}  // namespace dfs
