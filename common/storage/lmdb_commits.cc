#include "common/storage/lmdb_commits.h"

#include <map>

namespace dfs::lmdb {
namespace {

using PageSet = std::map<uint64_t, Node>;  // of one height; for overflow pages with their nodes

PageSet childrenOf(File& file, const Tree& tree, const PageSet& pages, unsigned height, Age age) {
  PageSet children;
  for (auto& [number, ignored] : pages) {
    auto page = file.page(tree, number, height, age);
    for (unsigned i = 0; i < page.count(); ++i) {
      auto node = page.node(i);
      if (height > 1) {
        children.emplace(node.child(), node);
      } else if (node.overflows()) {
        children.emplace(node.overflowPage(), node);
      }
    }
  }
  return children;
}

void recordChanges(File& file, const Tree& before, const Tree& after) {
  // A transaction overwrites no page of the one before, so a page that both trees have is the same, with all below it. The new pages
  // were made of the replaced ones, which are therefore verified.
  PageSet replaced, written;
  for (unsigned height = kj::max(before.depth, after.depth);; --height) {
    if (height != 0 && height == before.depth) replaced.emplace(before.root, Node{});
    if (height != 0 && height == after.depth) written.emplace(after.root, Node{});
    std::erase_if(written, [&replaced](auto& page) { return replaced.erase(page.first) != 0; });
    if (height == 0) break;
    replaced = childrenOf(file, before, replaced, height, Age::OLD);
    written = childrenOf(file, after, written, height, Age::JUST_WRITTEN);
  }
  for (auto& [number, node] : replaced) file.value(before, node);
  for (auto& [number, node] : written) file.value(after, node, Age::JUST_WRITTEN);
}

void recordCommit(File& file, const File::Metas& metas) {
  Snapshot before(file, metas.previous);
  auto& newest = metas.newest;
  recordChanges(file, before.tree(kMainTree),
                treeOf(kMainTree, newest.mainTree(), newest.lastPage()));
  Snapshot after(file, newest);
  for (uint8_t id = 0; id < kMainTree; ++id) recordChanges(file, before.tree(id), after.tree(id));
}

}  // namespace

kj::Own<Snapshot> openNewest(File& file) {
  auto metas = file.readMetas();
  auto& newest = metas.newest;
  if (file.pageBytes() == 0) file.setPageBytes(newest.pageBytes());
  auto recorded = file.sums().position();
  if (!recorded || newest.txn() > recorded->txn + 1) {
    file.sums().forget();  // an older version has written meanwhile
  } else if (newest.txn() < recorded->txn) {
    file.damaged(
        "it is older than data.sums says, so a write was lost. If it was put back on purpose, "
        "remove data.sums");
  } else if (newest.txn() == recorded->txn) {
    if (newest.sum() != recorded->metaSum) file.damaged("its header has a wrong checksum");
    return kj::heap<Snapshot>(file, newest);
  } else if (metas.previous.sum() != recorded->metaSum ||
             newest.sum() == recorded->previousMetaSum) {
    file.damaged("its headers do not follow each other");
  } else {
    recordCommit(file, metas);
  }
  auto snapshot = kj::heap<Snapshot>(file, newest);
  file.sums().setPosition({newest.txn(), newest.sum(), metas.previous.sum()});
  return snapshot;
}

void verifyBeforeCommit(Snapshot& newest, const KvDelta& delta) {
  auto meta = newest.file().readMetas().newest;
  if (meta.txn() != newest.meta().txn() || meta.sum() != newest.meta().sum())
    newest.file().damaged("its header has changed");
  for (auto id : {kFreeTree, kMainTree}) {
    Cursor all(newest, id);
    for (all.seek({}); all.valid(); all.next()) all.value();
  }
  for (uint8_t table = 0; table < kKvTablesMax; ++table) {
    Cursor cursor(newest, table);
    for (auto& [key, value] : delta.tables[table]) {
      cursor.verifyForWrite({reinterpret_cast<const kj::byte*>(key.data()), key.size()}, !value);
    }
  }
}

}  // namespace dfs::lmdb
