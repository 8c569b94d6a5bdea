#pragma once
// The writes that wait for a block. A block takes one update at a time (C6), so the first write in
// its queue is sent in one group with the writes behind it.
//
// Thread: the loop's. Owner: BlockWriter. The object outlives every Entry. Offsets are within the
// block.
// Invariants:
//   1. Writes leave in order of arrival. The writes of one group do not overlap, and their leases
//      were valid when the group was formed.
//   2. A write fails because of another only if both are deferred and one continues the other.

#include "common/cluster/block_update.h"
#include "fuse-client/file/leased_file.h"

#include <list>
#include <map>
#include <optional>

namespace dfs {

class QueuedWrites {
  struct Queue;

 public:
  using Block = WriteWindow::Block;

  struct Write {
    uint32_t offset;
    kj::ArrayPtr<const kj::byte> data;
    const WriteMode& mode;
    bool deferred = false;  // The write is already answered, and may wait for others.
    BlockSpan span() const { return {offset, static_cast<uint32_t>(data.size())}; }
  };

  struct Group {
    BlockUpdate change;
    kj::Array<kj::byte> buffer = {};  // Holds the data if the group has several writes.
    bool failsTogether = true;
  };

  class Entry {
   public:
    Entry(QueuedWrites& all, Block block, Write write, const LeasedFile& leased);
    ~Entry() noexcept(false);
    KJ_DISALLOW_COPY(Entry);

    std::optional<Errno> result() const { return result_; }
    bool isFirst() const;  // REQUIRES: the entry has no result yet.
    kj::Promise<void> next() { return changed_.next(); }
    // Resolves when the entry has a result or has become the first. For the first entry, it also
    // resolves when isDue() has become true.

    // Only the first entry of a queue calls these.
    bool isDue() const;
    // Returns true if the queue fills an update or has a write that is not deferred, or if this
    // write is being retried.
    bool hasWaitedForSpace() const { return waitedForSpace_; }
    // Returns true if the write has already waited for space in vain, as part of a group.
    Group gather();
    void finish(const Group& group, Errno err);
    // Gives the group's writes their result, or leaves them queued for smaller groups.

   private:
    friend class QueuedWrites;
    bool continues(const Entry& previous) const;
    void leave();

    QueuedWrites& all_;
    const Block block_;
    Queue& queue_;  // Valid until the entry has a result.
    const Write write_;
    const LeasedFile& leased_;
    const std::list<Entry*>::iterator at_;
    bool gathered_ = false;
    bool retried_ = false;
    bool waitedForSpace_ = false;
    std::optional<Errno> result_;
    Signal changed_;
  };

  bool hasWaiting(Block block) const;
  // Returns true if the block has writes that are in no group yet.

 private:
  struct Queue {
    std::list<Entry*> entries;
    uint64_t bytes = 0;
    uint32_t urgent = 0;  // The number of entries that are not deferred.
  };
  std::map<Block, Queue> queues_;
};

}  // namespace dfs
