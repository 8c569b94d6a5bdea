#include "fuse-client/paths/descent.h"

#include <algorithm>

namespace dfs {

void Descent::note(const std::string& path, Errno err) {
  skip(path, err);
  ended_ = ended_ || err == Errno::IO || err == Errno::NO_SPACE || err == Errno::QUOTA;
}

void Descent::skip(const std::string& path, Errno err) {
  if (err == Errno::OK || ended_) return;
  if (errors_++ == 0) first_ = err;
  observer_.failed(path, err);
}

Task<void> Descent::visitEntry(TreeEntry entry, std::string directory, Visit& visit) {
  auto path = directory + "/" + entry.name;
  auto err = co_await visit(entry, path);
  note(path, err);
}

Task<std::vector<TreeEntry>> Descent::visitFiles(std::vector<TreeEntry> page, std::string path,
                                                 Visit& visit) {
  std::vector<TreeEntry> directories, others;
  for (auto& entry : page) {
    auto& list = entry.inode.isDirectory() ? directories : others;
    list.push_back(kj::mv(entry));
  }
  auto each = [&](TreeEntry& entry) { return visitEntry(kj::mv(entry), path, visit); };
  co_await forEach(others, lanes_, each);
  co_return kj::mv(directories);
}

Task<Errno> Descent::through(HeldInode directory, std::string path, Visit visit) {
  if (std::count(path.begin(), path.end(), '/') >= kTreeDepthMax) co_return Errno::NAME_TOO_LONG;
  DirectoryReader reader(tree_, directory);
  while (!ended_) {
    auto page = co_await reader.next();
    if (!page.ok() || page->empty()) co_return page.err();
    auto directories = co_await visitFiles(kj::mv(*page), path, visit);
    auto each = [&](TreeEntry& entry) { return visitEntry(kj::mv(entry), path, visit); };
    co_await forEach(directories, 1, each);
  }
  co_return first_;
}

}  // namespace dfs
