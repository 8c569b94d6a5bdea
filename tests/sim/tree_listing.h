#pragma once
// A name server's tree, read from its store: no lease is recalled and no permission checked.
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
  std::string text() const;  // without its number, and without times that no program has chosen
};
using TreeListing = std::map<std::string, ListedInode>;  // by path: "" for the top, then "/a/b"

ListedInode listInode(Queries& queries, InodeId ino);  // REQUIRES: it exists
TreeListing listTree(Queries& queries, InodeId top = kRootInode);
std::string firstDifference(const TreeListing& found, const TreeListing& expected);  // empty: none

}  // namespace dfs
