#include "tools/mirror/tree_walk.h"

#include "fuse-client/paths/directory_reader.h"

#include <deque>

namespace dfs {
namespace {

struct WalkLevel {
  WalkLevel(Tree& tree, const HeldInode& inode) : directory(inode), reader(tree, inode) {}

  HeldInode directory;
  DirectoryReader reader;
  std::vector<TreeEntry> subdirectories;  // of the current page, not entered yet
  std::string path;
};

}  // namespace

Task<Errno> visitAllBelow(Tree& tree, HeldInode top, EntryVisitor visit) {
  std::deque<WalkLevel> levels;
  levels.emplace_back(tree, top);
  while (!levels.empty()) {
    auto& level = levels.back();
    if (!level.subdirectories.empty()) {
      auto& next = level.subdirectories.back();
      levels.emplace_back(tree, next.inode).path =
          (level.path + "/" + next.name).substr(0, kTargetBytesMax);
      level.subdirectories.pop_back();
      continue;
    }
    auto page = co_await level.reader.next();
    if (!page.ok()) co_return page.err();
    kj::Vector<kj::Promise<Errno>> visits;
    for (auto& entry : *page) {
      visits.add(visit({level.directory, entry.name, entry.inode}, level.path + "/" + entry.name));
      if (entry.inode.isDirectory()) level.subdirectories.push_back(entry);
    }
    auto results = co_await kj::joinPromises(visits.releaseAsArray());
    for (auto err : results) {
      if (err != Errno::OK) co_return err;
    }
    if (page->empty()) levels.pop_back();
  }
  co_return Errno::OK;
}

}  // namespace dfs
