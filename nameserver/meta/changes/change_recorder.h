#pragma once
// Enters what one command does into the ChangeLog. It only reads the store, and without a log does nothing.
//
// Thread: the loop's. Owner: the command's Context.

#include "nameserver/meta/changes/change_log.h"
#include "nameserver/meta/store.h"

#include <rpc-schema/command.capnp.h>

namespace dfs::meta {

inline constexpr size_t kNamesPerChangeMax =
    16;  // of a file with hard links; then a RESCAN follows

std::optional<DirectoryState> directoryStateOf(Store& store, InodeId directory);
// None: it is no directory, or was removed.

class ChangeRecorder {
 public:
  ChangeRecorder() = default;
  ChangeRecorder(ChangeLog* log, Store& store, SessionId sender)
      : log_(log), store_(&store), sender_(sender) {}

  void prepare(schema::Command::Reader command);  // before it is applied
  void willChange(const Inode& inode);
  // Its name or its permissions, before they are written. Unless the command fails, changed(), moved() or removed() follows.

  // After the change. A command that calls one of these must succeed.
  void created(const Inode& inode, InodeId directory, Bytes name, bool isLink = false);
  void removed(const Inode& inode, InodeId directory, Bytes name);
  void moved(schema::Rename::Reader rename, const Inode& inode, const Inode* other);
  void changed(const Inode& inode, Change::Detail detail = Change::Detail::NONE);
  void written(const Inode& file);
  void published(const Inode& file, schema::Publish::Reader publish);
  void succeeded();  // last

 private:
  void add(const Change& change);
  void addForNames(Change change, const Inode& inode);
  void addNotes();

  ChangeLog* log_ = nullptr;
  Store* store_ = nullptr;
  SessionId sender_;
  std::vector<Change> noted_;  // by the names that the files had before the command
};

}  // namespace dfs::meta
