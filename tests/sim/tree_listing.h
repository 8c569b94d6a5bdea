#pragma once
// Lists a name server's tree directly from its metadata, without recalling leases or checking
// permissions.
//
// Thread: the simulator's.

#include "nameserver/meta/queries.h"

#include <map>
#include <string>

namespace dfs {

struct ListedInode {
  InodeAttr attr;
  std::string target;  // of a symlink
  std::map<std::string, std::string> xattrs;

  bool isDirectory() const { return attr.kind == schema::Kind::DIRECTORY; }
  std::string text() const;
  // Omits the inode number, and all times except an mtime that a program has set.
};
using TreeListing = std::map<std::string, ListedInode>;
// Keyed by path, such as "/a/b". The top is "".

ListedInode listInode(Queries& queries, InodeId ino);  // REQUIRES: the inode exists.
TreeListing listTree(Queries& queries, InodeId top = kRootInode);
std::string firstDifference(const TreeListing& found, const TreeListing& expected);
// Returns "" if the listings are equal.

}  // namespace dfs
