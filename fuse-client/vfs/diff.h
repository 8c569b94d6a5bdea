#pragma once
// The differences between two snapshots of a directory, a page at a time (E1, E2). They are those
// between the trees that the caller could list. The same query always yields the same entries in the
// same order. paths/snapshot_diff.h puts the parts together.
//
// Thread: any; values only.

#include "fuse-client/vfs/vfs.h"

#include <rpc-schema/namespace.capnp.h>

namespace dfs {

struct DiffScope {
  InodeId directory;          // as the name server knows it
  uint64_t from = 0, to = 0;  // snapshots, in either order; from 0: an empty tree
  Caller caller;
};

using DiffPart = schema::DiffQuery::Part;
// CHANGES: in the order of inodes, each that both sides have and that differs; after a directory,
//   its entries that only one side has. From an empty tree: just the top.
// ENTRIES_FROM, ENTRIES_TO: all entries of a directory that is to be walked.
// NAMES: of a changed inode, those on the `to` side that are not simply added.
// BLOCKS: of a file on the `to` side, the indexes of those that may differ. Only for root.
// PATH_FROM, PATH_TO: the path of a directory.

struct DiffCursor {
  uint64_t major = 0, minor = 0;  // zeros: the start. For BLOCKS, major is the first index
};

struct DiffPath {
  std::string tail;  // "a/b", or empty
  InodeId above;     // the directory that it starts from, if the path is long; 0: the top
};

struct DiffName {
  InodeId directory;  // 0: this is the top
  DiffPath path;      // of that directory
  std::string name;
  Attr attr;           // `ino` is the name server's number, and does not count
  std::string target;  // of a symbolic link
};

struct DiffEntry {
  using Kind = schema::DiffPage::Entry::Kind;
  Kind kind = Kind::CHANGED;
  std::optional<DiffName> from, to;
  // REMOVED and ADDED are about one name. The other side has a name of the same inode, if it has any.
  // CHANGED has the first name on each side.

  bool renamed = false;  // the two names replace each other; each has its entry
  bool first = false;    // this is the inode's first name on its side

  // Of CHANGED. A directory whose entries differ may have neither.
  bool contents = false;
  bool attributes = false;  // mode, owner, group, mtime or extended attributes

  bool walkFrom = false, walkTo = false;  // a directory whose entries only that side has
};

struct DiffPage {
  std::vector<DiffEntry> entries;
  std::vector<uint64_t> blocks;
  DiffPath path;
  std::optional<DiffCursor> next;  // none: this is the last page. Any page may be empty
};

}  // namespace dfs
