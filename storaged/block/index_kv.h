#pragma once
// Stores the tables of the index: in LMDB up to format 4, in the tree from format 5 on, and in both
// during the conversion (B11).
//
// The file `identity` of a new store names the tree from the beginning. A start that finds no
// commit in that tree, and no segment files, creates the tree again.
//
// In a conversion, the first commit of the tree ends with raising the version of that file. Until
// then a start discards the tree, and replays the log into LMDB. The commit after the conversion's
// end deletes LMDB's file.
//
// Thread: the loop's. Owner: StoreParts.

#include "storaged/block/legacy/lmdb_index.h"
#include "storaged/tree/btree.h"

namespace dfs::block {

class IndexKv final : public Kv {
 public:
  IndexKv(Env& env, DamageListener& listener, kj::Function<kj::Promise<Errno>()> beforeTreeCommit);
  KJ_DISALLOW_COPY(IndexKv);

  Task<void> open(bool mayBeNew);  // Throws with a message for the administrator.
  IndexStage stage() const { return hasLmdb() ? lmdb_->stage() : IndexStage::TREE; }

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
  // Like BTree::prefetch(), but first lets the event loop poll if its turn has been long. That is
  // all that can be done for LMDB.
  Task<bool> verifyMore(bool fromStart) { return tree_->verifyMore(fromStart); }

  Task<void> verifyIdentity();  // Also repairs the file `identity`.

  Task<Errno> createTree() { return tree_->create(); }
  LmdbIndex& lmdb() { return *lmdb_; }
  // REQUIRES: the stage is not TREE. Before beginConversion() is called on the result, createTree()
  // must have succeeded, and nothing must have been written since commit().

 private:
  class Backing;
  bool hasLmdb() const { return lmdb_.get() != nullptr; }
  Kv& writable(KvTable table);
  bool isTurnOver();
  Task<void> prefetchLater(KvTable table, std::string first, std::string last, size_t entriesMax);
  Task<Errno> commitTree(const KvDelta& delta);
  kj::Promise<Errno> noteOutcome(kj::Promise<Errno> committed);

  Env& env_;
  DamageListener& listener_;
  kj::Function<kj::Promise<Errno>()> beforeTreeCommit_;
  kj::Own<BTree> tree_;
  kj::Own<Kv> treeKv_;
  kj::Own<LmdbIndex> lmdb_;
  Kv* committing_ = nullptr;
  size_t committingBytes_ = 0;
  FifoLock identity_;
  bool identityNamesTree_ = false;
  bool commitEndsLmdb_ = false;
  kj::TimePoint turn_ = kj::origin<kj::TimePoint>();
  // The timer's time, which advances only when the loop has polled.
  uint64_t turnSeenMs_ = 0;
};

}  // namespace dfs::block
