#include "fuse-client/paths/tree_iterator.h"

namespace dfs {

TreeIterator::TreeIterator(Tree& tree, const HeldInode& top, DirectoryReader::Entries entries)
    : tree_(tree), entries_(entries) {
  levels_.push_back({top, "", {tree, top, entries}});
}

Task<Outcome<std::optional<TreeIterator::Entry>>> TreeIterator::next() {
  while (!levels_.empty() && levels_.back().page.empty()) {
    auto page = co_await levels_.back().reader.next();
    if (page.ok() && !page->empty()) {
      levels_.back().page = kj::mv(*page);
      break;
    }
    failedPath_ = kj::mv(levels_.back().path);
    levels_.pop_back();
    if (!page.ok()) co_return page.err();
  }
  if (levels_.empty()) co_return std::optional<Entry>();
  auto& level = levels_.back();
  auto found = kj::mv(level.page.back());
  level.page.pop_back();
  Entry entry{{level.directory, found.name, found.inode},
              level.path + "/" + found.name,
              static_cast<uint32_t>(levels_.size())};
  if (found.inode.isDirectory()) {
    levels_.push_back(
        {found.inode, entry.path.substr(0, kTargetBytesMax), {tree_, found.inode, entries_}});
  }
  co_return std::optional(kj::mv(entry));
}

}  // namespace dfs
