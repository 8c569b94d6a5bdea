#include "fuse-client/paths/history.h"

#include "common/text/split.h"

#include <algorithm>
#include <set>

namespace dfs {
namespace {

Task<Outcome<PastScope>> scopeOf(Tree& tree, std::string path, bool fromAbove) {
  // From the deepest directory that is there. fromAbove: which is not the path itself.
  auto root = co_await tree.find("/");
  if (!root.ok()) co_return root.err();
  auto names = split(path, '/');
  std::erase(names, ".");
  std::string rest;
  for (;; fromAbove = false) {
    std::string way = "/";
    for (auto& name : names) way += name + "/";
    if (!fromAbove || names.empty()) {
      auto found = co_await tree.find(way);
      if (found.ok() && tree.vfs().past().isPlaceholder((*found)->ino)) found = Errno::NO_ENT;
      if (found.ok()) co_return PastScope{(*found)->ino, rest, tree.caller(), {}, (*root)->ino};
      if (!leadsNowhere(found.err()) || names.empty()) co_return found.err();
    }
    if (names.back() == "..") co_return Errno::NO_ENT;
    rest.insert(0, names.back() + (rest.empty() ? "" : "/"));
    names.pop_back();
  }
}

void keepNewest(std::vector<Trash::Item>& items) {
  std::sort(items.begin(), items.end(), [](auto& a, auto& b) {
    return std::tie(b.entry.until, a.path) < std::tie(a.entry.until, b.path);
  });
  std::set<std::string> seen;
  std::erase_if(items, [&seen](auto& item) { return !seen.insert(item.path).second; });
}

}  // namespace

Task<Outcome<std::vector<PastEntry>>> versionsOf(Tree& tree, std::string path) {
  auto scope = co_await scopeOf(tree, path, true);
  if (!scope.ok()) co_return scope.err();
  if (scope->path.empty()) co_return Errno::IS_DIR;
  co_return co_await tree.vfs().past().versions(*scope);
}

Task<Outcome<Trash>> trashOf(Tree& tree, std::string path, bool recursive, size_t itemsMax) {
  auto scope = co_await scopeOf(tree, path, false);
  if (!scope.ok()) co_return scope.err();
  Trash trash;
  std::string cursor;
  do {
    auto page = co_await tree.vfs().past().deleted(*scope, recursive, cursor);
    if (!page.ok()) co_return page.err();
    for (auto& entry : page->entries) {
      if (isPartName(entry.path.substr(entry.path.rfind('/') + 1))) continue;
      auto inner = scope->path.empty() ? "/" + entry.path : entry.path.substr(scope->path.size());
      if (recursive || !inner.empty()) trash.items.push_back({kj::mv(inner), kj::mv(entry)});
    }
    cursor = page->next;
  } while (!cursor.empty() && trash.items.size() <= itemsMax);
  keepNewest(trash.items);
  trash.more = !cursor.empty() || trash.items.size() > itemsMax;
  if (trash.items.size() > itemsMax) trash.items.resize(itemsMax);
  co_return kj::mv(trash);
}

Task<Outcome<Past::Purged>> purgePast(Tree& tree, std::string path, Time before) {
  auto scope = co_await scopeOf(tree, path, false);
  if (!scope.ok()) co_return scope.err();
  scope->before = before;
  co_return co_await tree.vfs().past().purge(*scope);
}

}  // namespace dfs
