#include "common/storage/lmdb_snapshot.h"

#include <utility>

namespace dfs::lmdb {

Snapshot::Snapshot(File& file, const Meta& meta) : file_(file), meta_(meta) {
  auto take = [this](uint8_t id, Bytes record) {
    auto& tree = trees_[id] = treeOf(id, record, meta_.lastPage());
    if (tree.depth > kDepthMax || (tree.depth == 0) != (tree.root == kNoPage))
      file_.damaged("the root of a table is malformed");
  };
  take(kFreeTree, meta_.freeTree());
  take(kMainTree, meta_.mainTree());
  Cursor names(*this, kMainTree);
  for (names.seek({}); names.valid(); names.next()) {
    auto table = tables_++;
    const char name[] = {'t', static_cast<char>('0' + table / 10),
                         static_cast<char>('0' + table % 10)};
    if (table == kKvTablesMax || ordered(names.key()) != std::string_view(name, sizeof name))
      file_.damaged("the list of tables is malformed");
    take(table, names.value());
  }
}

Snapshot::Copy Snapshot::branch(const Tree& tree, uint64_t number, unsigned height) {
  auto& cached = branches_[number % branches_.size()];
  if (cached != nullptr && load<uint64_t>(cached.get()) == number) return cached;
  Copy copy(new kj::byte[file_.pageBytes()]);
  file_.page(tree, number, height, Age::OLD, copy.get());
  return cached = kj::mv(copy);
}

Cursor::Cursor(Snapshot& snapshot, uint8_t tree)
    : snapshot_(snapshot), file_(snapshot.file()), tree_(snapshot.tree(tree)) {
  path_.reserve(tree_.depth);
}

void Cursor::push() {
  // The root, or the child at which the last level stands.
  Level level{};
  auto number = tree_.root;
  if (!path_.empty()) {
    auto& parent = path_.back();
    number = node().child();
    level.low = parent.at == 0 ? parent.low : parent.page.key(parent.at);
    level.high =
        parent.at + 1 == parent.page.count() ? parent.high : parent.page.key(parent.at + 1);
  }
  unsigned height = tree_.depth - path_.size();
  if (height == 1) {
    level.page = file_.page(tree_, number, height);
  } else {
    level.copy = snapshot_.branch(tree_, number, height);
    level.page = {{level.copy.get(), file_.pageBytes()}};
  }
  // The free list has another order, and is only ever walked.
  auto& page = level.page;
  if (tree_.id != kFreeTree && page.firstKey() < page.count() &&
      !(level.covers(page.key(page.firstKey())) && level.covers(page.key(page.count() - 1)))) {
    file_.damaged(number, "has keys that do not belong there");
  }
  path_.push_back(kj::mv(level));
}

void Cursor::descendTo(Bytes key) {
  // To the leaf that would hold it, and there to the first key that is not less, or past the last.
  auto wanted = ordered(key);
  while (!path_.empty() && !path_.back().covers(wanted)) path_.pop_back();
  if (path_.empty()) push();
  for (;; push()) {
    auto& level = path_.back();
    bool isLeaf = path_.size() == tree_.depth;
    unsigned low = level.page.firstKey(), high = level.page.count();
    while (low < high) {
      auto middle = (low + high) / 2;
      auto order = compareKeys(level.page.key(middle), wanted);
      if (order < 0 || (order == 0 && !isLeaf)) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    level.at = isLeaf ? low : low - 1;
    if (isLeaf) return;
  }
}

void Cursor::descendToEdge(bool last) {
  while (path_.size() < tree_.depth) {
    push();
    if (last) path_.back().at = path_.back().page.count() - 1;
  }
}

bool Cursor::stepLeaf(bool back) {
  // False: there is none, and the path is empty.
  for (path_.pop_back(); !path_.empty(); path_.pop_back()) {
    auto& level = path_.back();
    if (back ? level.at == 0 : level.at + 1 == level.page.count()) continue;
    level.at += back ? -1 : 1;
    descendToEdge(back);
    return true;
  }
  return false;
}

void Cursor::seek(Bytes key) {
  if (tree_.depth == 0) return;
  descendTo(key);
  // A branch key that was damaged before its page had a sum leads to the leaf beside the right one. So the keys on both sides of a
  // miss are looked at.
  auto& leaf = path_.back();
  if (leaf.at == leaf.page.count()) {
    stepLeaf(false);
  } else if (leaf.at == 0 && !leaf.low.empty() && leaf.page.key(0) != ordered(key)) {
    Cursor(*this).stepLeaf(true);
  }
}

bool Cursor::find(Bytes wanted) {
  seek(wanted);
  return valid() && ordered(key()) == ordered(wanted);
}

void Cursor::next() {
  if (++path_.back().at == path_.back().page.count()) stepLeaf(false);
}

void Cursor::verifyForWrite(Bytes changed, bool erases) {
  if (tree_.depth == 0 || !find(changed)) return;
  value();
  auto leaf = path_.back().page.number();
  if (erases && std::exchange(siblingsVerifiedOf_, leaf) != leaf) verifySiblings();
}

void Cursor::verifySiblings() {
  // A page that gets too empty is evened out with its left sibling, or else the right one. For branches LMDB also reads the lowest
  // key below each of the two.
  for (size_t levels = 1; levels < tree_.depth; ++levels) {
    auto own = path_[levels - 1].at;
    for (auto at : {own, own == 0 ? 1 : own - 1}) {
      Cursor other(*this);
      other.path_.resize(levels);
      other.path_.back().at = at;
      if (at < other.path_.back().page.count()) other.descendToEdge(false);
    }
  }
}

}  // namespace dfs::lmdb
