#pragma once
// A copy-on-write B+tree in mirrored pages, which backs a store's index. Each node is verified
// against the checksum in its parent, up to the superblock. So a key that is not found is certain
// to be absent, and damage to one of the two files loses nothing.
//
// Reads are synchronous. Unless prefetch() has brought their nodes into the cache, they block the
// event loop on the disk, which affects only latency. If a page is bad in both files, they notify
// the listener and throw. The bytes that get() returns are valid until the next get().
//
// Thread: the loop's. Owner: the index. Before create() or open(), the tree is empty and cannot be
// committed.
// Invariant: a page is written only while it belongs neither to the durable tree nor to the tree
// that readers see.

#include "common/async/waiting.h"
#include "common/storage/overlay_kv.h"
#include "storaged/tree/node_cache.h"
#include "storaged/tree/tree_cursor.h"
#include "storaged/tree/used_pages.h"

namespace dfs::block {

class BTree final : public KvBacking, private kj::TaskSet::ErrorHandler {
 public:
  static constexpr size_t kCacheBytes = 32U << 20;

  BTree(Env& env, DamageListener& listener, size_t cacheBytes = kCacheBytes);
  KJ_DISALLOW_COPY(BTree);

  Task<Errno> create();  // Fails with NO_SPACE or IO.
  Task<bool> open();     // Returns false if neither file has an intact tree.

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override;
  kj::Own<KvCursor> from(uint8_t table, Bytes key) override;
  kj::Promise<Errno> commit(const KvDelta& delta) override { return commitNow(delta); }
  void renew() override;

  kj::Promise<void> prefetch(uint8_t table, Bytes first, Bytes last, size_t entriesMax);
  // Loads the nodes that a get() of `first` needs if `entriesMax` is 0. Otherwise loads those that
  // a cursor needs for at most `entriesMax` entries from `first` to `last`.
  Task<bool> verifyMore(bool fromStart = false);
  // Reads both copies of the next leaf and of the nodes above it, and repairs bad copies, from the
  // cache if both are bad. Returns false after the last leaf; the next call then starts over.

 private:
  class TableCursor;
  NodePtr require(NodePtr node, PageRef ref);
  TreeCursor seek(const std::string& key);
  PageRef firstMissing(const std::string& first, const std::string& last, size_t entriesMax);
  Task<void> loadMissing(std::string first, std::string last, size_t entriesMax);
  Task<Errno> commitNow(const KvDelta& delta);
  Blob stageUsedPages(std::vector<uint32_t>& taken, const std::vector<uint32_t>& replaced);
  void repairSuspectsSoon();
  Task<void> repairSuspects(PageRef first);
  void taskFailed(kj::Exception&& e) override;

  Env& env_;
  DamageListener& listener_;
  MirroredPages pages_;
  NodeCache cache_;
  UsedPages used_;
  Superblock durable_;
  Blob usedPagesBlob_;
  PageRef read_;                   // The root that get() and from() use.
  NodePtr lastLeaf_;               // Keeps the result of the last get() alive.
  std::vector<uint32_t> retired_;  // Pages that become free once `read_` is the durable root.
  std::vector<uint32_t> doubtful_;
  // The pages of failed commits whose superblock may have reached the disk. They are freed after
  // the next successful commit.

  std::string verifyFrom_;
  std::map<uint8_t, PageRef> verified_;  // The last verified node of each level.
  bool isRepairing_ = false;
  FifoLock writing_;
  kj::TaskSet tasks_{*this};
};

}  // namespace dfs::block
