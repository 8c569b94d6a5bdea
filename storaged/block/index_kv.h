#pragma once
// Where the tables of the index are: in LMDB up to format 4, in the tree from format 5 on, and in both during the conversion (B11).
//
// Meanwhile LMDB no longer changes. All writes go to the tree, and a key that the tree lacks is looked up in LMDB unless it is at or below
// the conversion's position, or in kErasedTable. The first commit of the tree ends with raising the version of the file `identity`: until
// then a start discards the tree, and replays the log into LMDB.
//
// The tables of free slots and range digests are always the tree's. In format 4 it is never committed, so they are in memory.
//
// Thread: the loop's. Owner: StoreParts.

#include "storaged/block/format.h"
#include "storaged/tree/btree.h"

namespace dfs::block {

class IndexKv final : public Kv {
 public:
  enum class Stage { LMDB, CONVERTING, TREE };
  struct Key {
    KvTable table;
    std::string bytes;
    bool operator==(const Key&) const = default;
    bool operator<(const Key& other) const {
      return std::tie(table, bytes) < std::tie(other.table, other.bytes);
    }
  };

  IndexKv(Env& env, DamageListener& listener, kj::Function<kj::Promise<Errno>()> beforeTreeCommit);
  KJ_DISALLOW_COPY(IndexKv);

  Task<void> open(bool mayBeNew);  // throws with a sentence
  Stage stage() const { return stage_; }

  kj::Maybe<Bytes> get(KvTable table, Bytes key) override;
  kj::Own<KvCursor> from(KvTable table, Bytes key) override;
  void put(KvTable table, Bytes key, Bytes value) override {
    writable(table).put(table, key, value);
  }
  bool erase(KvTable table, Bytes key) override;
  kj::Promise<Errno> commit() override;
  kj::Promise<Errno> retryCommit() override { return noteOutcome(committing_->retryCommit()); }
  size_t uncommittedBytes() override { return writable(kRecordTable).uncommittedBytes(); }
  size_t bytesSinceCommit() {
    return uncommittedBytes() - std::min(uncommittedBytes(), committingBytes_);
  }

  kj::Promise<void> prefetch(KvTable table, const std::string& key) {
    return prefetch(table, key, key, 0);
  }
  kj::Promise<void> prefetch(KvTable table, const std::string& first, const std::string& last,
                             size_t entriesMax);
  // As BTree::prefetch(). First it lets the loop poll, if its turn has been long: that is all that can be done for LMDB.
  Task<bool> verifyMore(bool fromStart) { return tree_->verifyMore(fromStart); }

  Task<void> verifyIdentity();  // and repairs it

  Task<Errno> createTree() { return tree_->create(); }
  void beginConversion();  // REQUIRES: createTree() was OK, and nothing was written since commit()
  std::optional<Key> nextToConvert();
  void convert(const Key& key);  // that one: its current value moves to the tree
  void endConversion();          // the next commit deletes LMDB's file

 private:
  class Backing;
  class MergedCursor;
  Kv& writable(KvTable table);
  std::optional<std::string> endOfErasedRun(const std::string& key);  // both with their table
  bool eraseFromLmdb(KvTable table, Bytes key);
  bool mayBeInLmdb(KvTable table, Bytes key);
  bool isTurnOver();
  Task<void> prefetchLater(KvTable table, std::string first, std::string last, size_t entriesMax);
  Task<Errno> commitTree(const KvDelta& delta);
  kj::Promise<Errno> noteOutcome(kj::Promise<Errno> committed);
  void savePosition();

  Env& env_;
  DamageListener& listener_;
  kj::Function<kj::Promise<Errno>()> beforeTreeCommit_;
  Stage stage_ = Stage::LMDB;
  kj::Own<Kv> lmdb_;
  kj::Own<BTree> tree_;
  kj::Own<Kv> treeKv_;
  Kv* committing_ = nullptr;
  size_t committingBytes_ = 0;
  Key converted_{kRecordTable, {}};  // the conversion's position
  FifoLock identity_;
  bool identityNamesTree_ = false;
  bool commitEndsLmdb_ = false;
  kj::TimePoint turn_ =
      kj::origin<kj::TimePoint>();  // the timer's time moves only when the loop has polled
  uint64_t turnSeenMs_ = 0;
};

}  // namespace dfs::block
