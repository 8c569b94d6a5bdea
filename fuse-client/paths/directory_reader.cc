#include "fuse-client/paths/directory_reader.h"

#include "fuse-client/vfs/past.h"

namespace dfs {
namespace {

struct Page {
  std::vector<TreeEntry> entries;
  std::vector<std::string> bare;  // names that came without attributes
  uint64_t cookie = 0;            // 0: the end
};

Task<Outcome<Page>> readPage(Vfs& vfs, HeldInode directory, uint64_t cookie, uint32_t entriesMax,
                             std::optional<Caller> viewer) {
  // Cookies outlast a handle (N4), so none stays open between pages.
  auto handle = co_await vfs.opendir(directory->ino);
  if (!handle.ok()) co_return handle.err();
  KJ_DEFER(vfs.releasedir(*handle));
  auto listing =
      viewer ? vfs.past().userView().readdir(directory->ino, cookie, entriesMax, true, *viewer)
             : vfs.readdir(directory->ino, *handle, cookie, entriesMax, true);
  auto listed = co_await kj::mv(listing);
  if (!listed.ok()) co_return listed.err();
  Page page;
  for (auto& one : *listed) {
    page.cookie = one.cookie;
    if (one.name == "." || one.name == "..") continue;
    KJ_IF_MAYBE(attr, one.attr) {
      page.entries.push_back({kj::mv(one.name), HeldInode(vfs, *attr)});
    } else {
      page.bare.push_back(kj::mv(one.name));
    }
  }
  co_return kj::mv(page);
}

}  // namespace

Task<Outcome<std::vector<TreeEntry>>> DirectoryReader::next(uint32_t entriesMax) {
  if (!directory_.isDirectory()) co_return Errno::NOT_DIR;
  auto err = co_await tree_.may(*directory_, kToRead | kToSearch);
  if (err != Errno::OK) co_return err;
  tree_.countOperation();
  if (tree_.isOverLimit()) co_await tree_.awaitLimit();
  auto& vfs = tree_.vfs();
  std::optional<Caller> viewer;
  if (entries_ == Entries::WITH_SNAPSHOTS && !tree_.hidesHistory() &&
      vfs.dependsOnCaller(directory_->ino))
    viewer = tree_.caller();
  for (;;) {
    kj::Promise<Outcome<Page>> reading = readPage(vfs, directory_, cookie_, entriesMax, viewer);
    auto page = co_await tree_.host().toTheEnd(kj::mv(reading));
    if (!page.ok()) co_return page.err();
    if (page->cookie == 0) co_return std::vector<TreeEntry>();
    for (auto& name : page->bare) {
      auto looking = viewer ? vfs.past().userView().lookup(directory_->ino, name, false, *viewer)
                            : vfs.lookup(directory_->ino, name, entries_ == Entries::AS_SAVED);
      auto found = co_await hold(tree_.host(), kj::mv(looking));
      if (found.err() == Errno::NO_ENT) continue;  // it went meanwhile
      if (!found.ok()) co_return found.err();
      page->entries.push_back({name, *found});
    }
    cookie_ = page->cookie;
    if (!page->entries.empty()) co_return kj::mv(page->entries);
  }
}

Task<Outcome<std::vector<Listing>>> DirectoryReader::nextNames(uint32_t entriesMax) {
  auto err = co_await tree_.may(*directory_, kToRead | kToSearch);
  if (err != Errno::OK) co_return err;
  tree_.countOperation();
  if (tree_.isOverLimit()) co_await tree_.awaitLimit();
  auto& vfs = tree_.vfs();
  auto handle = co_await vfs.opendir(directory_->ino);
  if (!handle.ok()) co_return handle.err();
  KJ_DEFER(vfs.releasedir(*handle));
  for (;;) {
    auto page = co_await vfs.readdir(directory_->ino, *handle, cookie_, entriesMax, false);
    if (!page.ok() || page->empty()) co_return kj::mv(page);
    cookie_ = page->back().cookie;
    std::erase_if(*page, [](auto& one) { return one.name == "." || one.name == ".."; });
    if (!page->empty()) co_return kj::mv(page);
  }
}

Task<Outcome<std::vector<TreeEntry>>> listDirectory(Tree& tree, HeldInode directory) {
  std::vector<TreeEntry> all;
  DirectoryReader reader(tree, kj::mv(directory));
  for (;;) {
    auto page = co_await reader.next();
    if (!page.ok()) co_return page.err();
    if (page->empty()) co_return kj::mv(all);
    for (auto& entry : *page) all.push_back(kj::mv(entry));
  }
}

Task<Outcome<bool>> isEmptyDirectory(Tree& tree, HeldInode directory) {
  DirectoryReader reader(tree, kj::mv(directory));
  auto page = co_await reader.next();
  if (!page.ok()) co_return page.err();
  co_return page->empty();
}

}  // namespace dfs
