#pragma once
// The writes that wait for the lock of a block. A block takes one write at a time (C6), so many small overwrites that lie close together
// are merged: the bytes between them are read, and written again with them.
//
// Thread: the loop's. Owner: BlockWriter, for longer than any Entry. Offsets are within the block.
// Invariant: a write is merged at most once, and only while its lease is valid.

#include "fuse-client/file/leased_file.h"

#include <list>
#include <map>
#include <vector>

namespace dfs {

class QueuedWrites {
 public:
  using Block = std::pair<InodeId, uint64_t>;  // with its index in the file
  struct Span {
    uint32_t from = 0, end = 0;
  };

  class Entry {
   public:
    Entry(QueuedWrites& all, Block block, uint32_t from, kj::ArrayPtr<const kj::byte> data,
          const LeasedFile& leased);
    ~Entry() noexcept(false);
    KJ_DISALLOW_COPY(Entry);
    bool isWritten() const { return state_ == State::WRITTEN; }  // with others

   private:
    friend class QueuedWrites;
    enum class State { WAITING, SELECTED, WRITTEN, ALONE };
    bool liesIn(Span span) const { return span.from <= span_.from && span_.end <= span.end; }

    QueuedWrites& all_;
    const Block block_;
    const Span span_;
    const kj::ArrayPtr<const kj::byte> data_;
    const LeasedFile& leased_;
    State state_ = State::WAITING;
    std::list<Entry*>::iterator at_;
  };

  // These are for the holder of the block's lock, in this order.
  kj::Maybe<Span> select(const Entry& first, uint32_t validEnd);
  // The span of the writes that go with `first`. Null: too few, or too far apart.
  std::vector<Span> merge(Block block, Span span, kj::ArrayPtr<kj::byte> bytes);
  // Copies them into what was read of the span. Returns the runs to write: holes stay holes.
  void written(Block block, Span run);
  void deselect(Block block);  // those that were not written go alone

  bool hasOthers(Block block, Span span) const;  // unwritten ones outside the span

 private:
  std::map<Block, std::list<Entry*>> blocks_;
};

}  // namespace dfs
