#pragma once
// Records the effects of one command in the ChangeLog. It only reads the store, and does nothing if
// there is no log.
//
// Thread: the loop's. Owner: the command's Context.

#include "nameserver/meta/changes/change_log.h"
#include "nameserver/meta/store.h"

#include <rpc-schema/command.capnp.h>

namespace dfs::meta {

inline constexpr size_t kNamesPerChangeMax = 16;
// A change of a file with hard links is recorded for at most this many names. A RESCAN stands for
// the rest.

std::optional<DirectoryState> directoryStateOf(Store& store, InodeId directory);
// Returns nothing if the inode is not a directory, or has been removed.

class ChangeRecorder {
 public:
  ChangeRecorder() = default;
  ChangeRecorder(ChangeLog* log, Store& store, SessionId sender)
      : log_(log), store_(&store), sender_(sender) {}

  void prepare(schema::Command::Reader command);  // Call this before the command is applied.
  void willChange(const Inode& inode);
  // Call this before the inode's name or permissions are written. Unless the command fails,
  // changed(), moved() or removed() must follow.

  // Call these after the change. A command that calls one of them must succeed.
  void created(const Inode& inode, InodeId directory, Bytes name, bool isLink = false);
  // `isLink` means that link() has given the name to an inode that existed already.

  void removed(const Inode& inode, InodeId directory, Bytes name);
  void moved(schema::Rename::Reader rename, const Inode& inode, const Inode* other);
  void changed(const Inode& inode, Change::Detail detail = Change::Detail::NONE);
  void written(const Inode& file);
  void published(const Inode& file, schema::Publish::Reader publish);
  void succeeded();  // Call this last.

 private:
  void add(const Change& change);
  void addForNames(Change change, const Inode& inode);
  void addNotes();

  ChangeLog* log_ = nullptr;
  Store* store_ = nullptr;
  SessionId sender_;
  std::vector<Change> noted_;
  // The changes from the command's notes, under the names that the files had before the command.
};

}  // namespace dfs::meta
