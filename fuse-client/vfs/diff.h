#pragma once
// The differences between two snapshots of a directory, a page at a time (E1, E2). Only the parts
// of the trees that the caller could list are compared. The same query always yields the same
// entries in the same order. paths/snapshot_diff.h puts the parts together.
//
// Thread: any; values only.

#include "fuse-client/vfs/vfs.h"

#include <rpc-schema/namespace.capnp.h>

namespace dfs {

struct DiffScope {
  InodeId directory;  // The name server's inode number.
  uint64_t from = 0, to = 0;
  // Snapshot ids, in either order. A `from` of 0 stands for an empty tree.

  Caller caller;
};

using DiffPart = schema::DiffQuery::Part;
// CHANGES lists, in inode order, each inode that both sides have and that differs. A directory is
//   followed by its entries that only one side has. A diff from an empty tree lists just the top.
// ENTRIES_FROM and ENTRIES_TO list all entries of a directory that is to be walked.
// NAMES lists a changed inode's names on the `to` side, except those that are simply added.
// BLOCKS lists the indexes of the blocks that may differ in a file on the `to` side. Only root may
//   ask for it.
// PATH_FROM and PATH_TO give the path of a directory.

struct DiffCursor {
  uint64_t major = 0, minor = 0;  // Zeros mean the start. For BLOCKS, `major` is the first index.
};

struct DiffPath {
  std::string tail;  // Such as "a/b", or empty.
  InodeId above;     // For a long path, the directory at which `tail` starts. Zero means the top.
};

struct DiffName {
  InodeId directory;  // Zero if this name stands for the top itself.
  DiffPath path;      // The path of `directory`.
  std::string name;
  Attr attr;           // `ino` is the name server's number. No lookup is counted.
  std::string target;  // Set for a symbolic link.
};

struct DiffEntry {
  using Kind = schema::DiffPage::Entry::Kind;
  Kind kind = Kind::CHANGED;
  std::optional<DiffName> from, to;
  // REMOVED and ADDED concern one name. The other side then holds a name of the same inode, if the
  // inode has any there. CHANGED holds the first name on each side.

  bool renamed = false;  // The two names replace each other. Each has its own entry.
  bool first = false;    // This is the inode's first name on its side.

  // These two apply to CHANGED. A directory whose entries differ may have neither set.
  bool contents = false;
  bool attributes = false;  // Mode, owner, group, mtime or extended attributes.

  bool walkFrom = false, walkTo = false;
  // Set for a directory whose entries only that side has, so that it must be walked.
};

struct DiffPage {
  std::vector<DiffEntry> entries;
  std::vector<uint64_t> blocks;
  DiffPath path;
  std::optional<DiffCursor> next;  // Unset on the last page. Any page may be empty.
};

}  // namespace dfs
