#include "tools/mirror/removal.h"

#include "fuse-client/paths/directory_reader.h"

namespace dfs {
namespace {

struct RemovalLevel {
  RemovalLevel(Tree& tree, const HeldInode& inode) : directory(inode), reader(tree, inode) {}

  HeldInode directory;
  DirectoryReader reader;
  std::vector<TreeEntry> subdirectories;  // of the current page; the last one is being emptied
  std::string path;
};

Task<Errno> removeFiles(Tree& tree, RemovalLevel& level, std::vector<TreeEntry> entries) {
  kj::Vector<kj::Promise<Errno>> removals;
  for (auto& entry : entries) {
    if (entry.inode.isDirectory()) {
      level.subdirectories.push_back(entry);
    } else {
      removals.add(tree.vfs().unlink(level.directory->ino, entry.name, Caller()));
    }
  }
  auto results = co_await kj::joinPromises(removals.releaseAsArray());
  for (auto err : results) {
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

}  // namespace

Task<Errno> emptyDirectory(Tree& tree, HeldInode directory) {
  std::deque<RemovalLevel> levels;
  levels.emplace_back(tree, directory);
  for (;;) {
    auto& level = levels.back();
    if (!level.subdirectories.empty()) {
      levels.emplace_back(tree, level.subdirectories.back().inode);
      continue;
    }
    auto page = co_await level.reader.next();
    if (!page.ok()) co_return page.err();
    auto err = Errno::OK;
    if (!page->empty()) {
      err = co_await removeFiles(tree, level, kj::mv(*page));
    } else {
      levels.pop_back();
      if (levels.empty()) co_return Errno::OK;
      auto& parent = levels.back();
      err = co_await tree.vfs().rmdir(parent.directory->ino, parent.subdirectories.back().name,
                                      Caller());
      parent.subdirectories.pop_back();
    }
    if (err != Errno::OK) co_return err;
  }
}

Task<Errno> visitAllBelow(Tree& tree, HeldInode top, EntryVisitor visit) {
  std::deque<RemovalLevel> levels;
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

Task<Errno> removeWhole(Tree& tree, Spot spot) {
  auto parent = spot.directory->ino;
  if (!spot.inode->isDirectory()) co_return co_await tree.vfs().unlink(parent, spot.name, Caller());
  auto err = co_await emptyDirectory(tree, *spot.inode);
  if (err != Errno::OK) co_return err;
  co_return co_await tree.vfs().rmdir(parent, spot.name, Caller());
}

}  // namespace dfs
