#pragma once
// A copy-on-write B+tree in mirrored pages: the backing of a store's index. Each node is verified against the checksum in its parent, up
// to the superblock. So a key that is not found is certain to be absent, and damage to one file costs nothing.
//
// Reads are synchronous. They wait for the disk unless prefetch() has brought their nodes into the cache, which makes the loop late,
// never wrong. They throw, and tell the listener, if a page is bad in both files. The bytes of get() last until the next get().
//
// Thread: the loop's. Owner: the index. Without create() or open() it is an empty tree that cannot be committed.
// Invariant: a page is written only while neither the durable tree nor the one that is read has it.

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

  Task<Errno> create();  // NO_SPACE, IO
  Task<bool> open();     // false: neither file has an intact tree

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override;
  kj::Own<KvCursor> from(uint8_t table, Bytes key) override;
  kj::Promise<Errno> commit(const KvDelta& delta) override { return commitNow(delta); }
  void renew() override;

  kj::Promise<void> prefetch(uint8_t table, Bytes first, Bytes last, size_t entriesMax);
  // For a get() of `first` if entriesMax is 0, else for a cursor over so many entries up to `last`.
  Task<bool> verifyMore(bool fromStart = false);
  // Reads both copies of one more leaf and the nodes above it, and repairs them, from the cache if both are bad. False: that was the last; the next call starts over.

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
  PageRef read_;                   // the root for get() and from()
  NodePtr lastLeaf_;               // of get()
  std::vector<uint32_t> retired_;  // free once `read_` is the durable root
  std::vector<uint32_t>
      doubtful_;  // of a commit whose superblock may be on the disk: free after the next one
  std::string verifyFrom_;
  std::map<uint8_t, PageRef> verified_;  // the last node of each level
  bool isRepairing_ = false;
  FifoLock writing_;
  kj::TaskSet tasks_{*this};
};

}  // namespace dfs::block
