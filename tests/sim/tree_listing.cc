#include "tests/sim/tree_listing.h"

#include <kj/debug.h>
#include <kj/encoding.h>

#include <sstream>

namespace dfs {
namespace {

void listSubtree(Queries& queries, InodeId ino, const std::string& path, TreeListing& into) {
  auto& listed = into[path] = listInode(queries, ino);
  if (!listed.isDirectory()) return;
  auto entries = queries.readdir(ino, 2, 100'000);
  for (auto& entry : *entries) listSubtree(queries, entry.ino, path + "/" + entry.name, into);
}

}  // namespace

std::string ListedInode::text() const {
  std::ostringstream out;
  out << "kind " << static_cast<int>(attr.kind) << " mode " << std::oct << attr.mode << std::dec
      << " owner " << attr.uid << ":" << attr.gid << " links " << attr.nlink;
  if (attr.mtimeSet) out << " mtime " << attr.mtime.sec;
  if (!target.empty()) out << " target " << target;
  for (auto& [name, value] : xattrs)
    out << " " << name << "="
        << kj::encodeHex(kj::arrayPtr(value.data(), value.size()).asBytes()).cStr();
  return out.str();
}

ListedInode listInode(Queries& queries, InodeId ino) {
  ListedInode listed;
  listed.attr = *queries.getattr(ino);
  if (listed.attr.kind == schema::Kind::SYMLINK) listed.target = *queries.readlink(ino);
  auto names = queries.listxattr(ino);
  for (auto& name : *names) listed.xattrs[name] = *queries.getxattr(ino, name);
  return listed;
}

TreeListing listTree(Queries& queries, InodeId top) {
  TreeListing listing;
  listSubtree(queries, top, "", listing);
  return listing;
}

std::string firstDifference(const TreeListing& found, const TreeListing& expected) {
  auto textAt = [](const TreeListing& listing, const std::string& path) {
    auto at = listing.find(path);
    return at == listing.end() ? "absent" : at->second.text();
  };
  for (const auto* listing : {&expected, &found}) {
    for (auto& [path, listed] : *listing) {
      auto is = textAt(found, path), shouldBe = textAt(expected, path);
      if (is != shouldBe) return kj::str("'", path, "' is ", is, ", not ", shouldBe).cStr();
    }
  }
  return "";
}

}  // namespace dfs
