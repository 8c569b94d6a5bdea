#include "storaged/tree/btree.h"

#include "common/base/identity.h"
#include "storaged/tree/codec.h"
#include "storaged/tree/tree_update.h"

#include <algorithm>

namespace dfs::block {
namespace {

// Allocated ahead, so that erasures can be committed on a full disk (R5). A commit rewrites the whole tree at most.
constexpr uint32_t kSparePagesMin = 64, kSparePagesMax = 2048;
constexpr size_t kPrefetchedNodesMax = 256;

std::string treeKey(uint8_t table, Bytes key) {
  return static_cast<char>(table) + stringOf(key);
}

std::vector<TreeChange> changesOf(const KvDelta& delta) {
  std::vector<TreeChange> changes;
  for (size_t table = 0; table < delta.tables.size(); ++table) {
    for (const auto& [key, value] : delta.tables[table])
      changes.push_back({static_cast<char>(table) + key, &value});
  }
  return changes;
}

void append(std::vector<uint32_t>& to, const std::vector<uint32_t>& pages) {
  to.insert(to.end(), pages.begin(), pages.end());
}

}  // namespace

class BTree::TableCursor final : public KvCursor {
 public:
  TableCursor(TreeCursor at, uint8_t table) : at_(kj::mv(at)), table_(table) { at_.settle(); }

  bool valid() override { return at_.valid() && static_cast<uint8_t>(at_.key()[0]) == table_; }
  Bytes key() override { return asBytes(at_.key().substr(1)); }
  Bytes value() override { return asBytes(at_.value()); }
  void next() override { at_.next(); }

 private:
  TreeCursor at_;
  const uint8_t table_;
};

BTree::BTree(Env& env, DamageListener& listener, size_t cacheBytes)
    : env_(env), listener_(listener), pages_(env.disk, listener), cache_(pages_, cacheBytes) {}

Task<Errno> BTree::create() {
  auto err = co_await pages_.create();
  if (err == Errno::OK) co_await pages_.resize(used_.end(), kSparePagesMin);
  co_return err;
}

Task<bool> BTree::open() {
  auto newest = co_await pages_.open();
  if (!newest) co_return false;
  auto used = co_await pages_.read(newest->usedPages);
  if (!used) co_return false;
  durable_ = *newest;
  read_ = durable_.root;
  used_ = UsedPages(used->bytes);
  usedPagesBlob_ = kj::mv(*used);
  if (pages_.isShorterThan(used_.end()))
    listener_.survived(
        "one of the two files of the block index was cut short or lost, and is being restored");
  co_return true;
}

NodePtr BTree::require(NodePtr node, PageRef ref) {
  repairSuspectsSoon();
  if (node != nullptr) return node;
  auto what =
      "page " + std::to_string(ref.page) + " of the block index is damaged in both of its files";
  listener_.cannotGoOn(what);
  KJ_FAIL_REQUIRE("the block index cannot be read", what.c_str());
}

TreeCursor BTree::seek(const std::string& key) {
  return {[this](PageRef ref) { return require(cache_.loadNow(ref), ref); }, read_, key};
}

kj::Maybe<Bytes> BTree::get(uint8_t table, Bytes key) {
  auto wanted = treeKey(table, key);
  auto at = seek(wanted);
  if (!at.valid() || at.key() != wanted) return nullptr;
  lastLeaf_ = at.leaf();
  return asBytes(at.value());
}

kj::Own<KvCursor> BTree::from(uint8_t table, Bytes key) {
  return kj::heap<TableCursor>(seek(treeKey(table, key)), table);
}

PageRef BTree::firstMissing(const std::string& first, const std::string& last, size_t entriesMax) {
  PageRef missing;
  auto fetch = [&](PageRef ref) {
    auto node = cache_.find(ref);
    if (node == nullptr) missing = ref;
    return node;
  };
  TreeCursor at(fetch, read_, first);
  if (entriesMax > 0) at.settle();
  for (; entriesMax > 0 && at.valid() && at.key() <= last; --entriesMax) at.next();
  return missing;
}

kj::Promise<void> BTree::prefetch(uint8_t table, Bytes first, Bytes last, size_t entriesMax) {
  auto from = treeKey(table, first), to = treeKey(table, last);
  if (firstMissing(from, to, entriesMax).page == 0) return kj::READY_NOW;
  return loadMissing(kj::mv(from), kj::mv(to), entriesMax);
}

Task<void> BTree::loadMissing(std::string first, std::string last, size_t entriesMax) {
  // From the root each time: commits go on meanwhile. So a node that is not found may only have been replaced.
  for (size_t loads = 0; loads < kPrefetchedNodesMax; ++loads) {
    auto missing = firstMissing(first, last, entriesMax);
    if (missing.page == 0) break;
    auto node = co_await cache_.load(missing);
    if (node == nullptr && firstMissing(first, last, entriesMax) == missing) break;
  }
  repairSuspectsSoon();
}

Blob BTree::stageUsedPages(std::vector<uint32_t>& taken, const std::vector<uint32_t>& replaced) {
  std::vector<uint32_t> numbers;
  while (numbers.size() * kPagePayloadBytes < used_.stored().size())
    numbers.push_back(used_.take());
  append(taken, numbers);
  auto afterwards = used_;
  auto unused = replaced;
  append(unused, retired_);
  afterwards.release(unused);
  return {afterwards.stored(), pages_.stage(afterwards.stored(), numbers)};
}

Task<Errno> BTree::commitNow(const KvDelta& delta) {
  auto turn = co_await writing_.alone();
  auto changes = changesOf(delta);
  TreeUpdate update(env_.clock.timer(), pages_, cache_, used_);
  auto root = co_await update.apply(durable_.root, changes);
  for (auto page : usedPagesBlob_.pages) update.replaced.push_back(page.page);
  append(update.replaced, doubtful_);
  auto usedPages = stageUsedPages(update.taken, update.replaced);
  auto err = co_await pages_.flush();
  if (!root.ok()) err = root.err();
  if (err == Errno::OK) err = co_await pages_.sync();
  if (err != Errno::OK) {
    used_.release(update.taken);
    if (err == Errno::CORRUPT)
      listener_.cannotGoOn("a page of the block index is damaged in both of its files");
    co_return err;
  }
  Superblock next{durable_.generation + 1, *root, usedPages.pages.front()};
  err = co_await pages_.writeSuperblock(next);
  if (err != Errno::OK) {
    append(doubtful_, update.taken);
    co_return err;
  }
  durable_ = next;
  usedPagesBlob_ = kj::mv(usedPages);
  doubtful_.clear();
  append(retired_, update.replaced);
  co_await pages_.resize(used_.end(), std::clamp(used_.end(), kSparePagesMin, kSparePagesMax));
  repairSuspectsSoon();
  co_return Errno::OK;
}

void BTree::renew() {
  read_ = durable_.root;
  used_.release(std::exchange(retired_, {}));
}

void BTree::repairSuspectsSoon() {
  if (isRepairing_) return;
  if (auto suspect = pages_.takeSuspect()) tasks_.add(repairSuspects(*suspect));
}

Task<void> BTree::repairSuspects(PageRef first) {
  isRepairing_ = true;
  for (std::optional next = first; next; next = pages_.takeSuspect()) {
    auto turn = co_await writing_.alone();
    co_await pages_.repair(*next);
  }
  isRepairing_ = false;
}

Task<bool> BTree::verifyMore(bool fromStart) {
  auto turn = co_await writing_.alone();
  if (durable_.generation == 0) co_return false;
  auto from = std::exchange(verifyFrom_, {});
  if (fromStart) from.clear();
  if (from.empty()) {
    verified_.clear();
    co_await pages_.repairSuperblock(durable_);
    co_await pages_.repair(usedPagesBlob_);
  }
  for (auto ref = durable_.root; ref.page != 0;) {
    auto node = co_await cache_.load(ref);
    require(node, ref);
    if (std::exchange(verified_[node->level()], ref) != ref) co_await pages_.repair(node->blob());
    if (node->level() == 0) break;
    auto i = node->childFor(from);
    if (i + 1 < node->size()) verifyFrom_ = node->key(i + 1);
    ref = node->child(i);
  }
  co_return !verifyFrom_.empty();
}

void BTree::taskFailed(kj::Exception&& e) {
  listener_.cannotGoOn(e.getDescription().cStr());
}

}  // namespace dfs::block
