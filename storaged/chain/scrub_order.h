#pragma once
// The order in which a scrub visits the blocks: first the small ones as they lie on the disk, then
// the others by id.
//
// The index is ordered by id, so it is scanned for each batch of small blocks. A batch is a fixed
// fraction of a window of ids, and a window has a bounded number of blocks. So a round takes about
// ten scans, and 8 MiB of memory at most. A block that is created, moved or cut short behind the
// cursor waits for the next round.
//
// Thread: the loop's. Owner: Scrub.

#include "storaged/chain/block_page.h"

#include <optional>

namespace dfs {

class ScrubOrder {
 public:
  using Place = std::pair<uint64_t, BlockId>;  // A block's BlockStore::position(), and its id.
  struct Cursor {
    Place lastSmall;
    BlockId lastLarge;
    IdRange window;  // The window that `lastSmall` is in. The first scan of a window finds its end.
  };

  ScrubOrder(Clock& clock, BlockStore& store, size_t batchMin = 65'536,
             size_t windowBlocks = 4U << 20)
      : clock_(clock), store_(store), batchMin_(batchMin), windowBlocks_(windowBlocks) {}
  KJ_DISALLOW_COPY(ScrubOrder);

  Task<void> prepare();
  // Finds the next block, or the end. Only one call may be in progress at a time.
  std::optional<BlockId> take();  // Returns null if no block is prepared.
  bool isAtEnd() const { return isAtEnd_; }

  const Cursor& cursor() const { return cursor_; }
  void seek(Cursor to);  // May be called at any time.

 private:
  Task<void> listSmall();
  Task<void> findLarge();  // Searches at most one page of the index.
  void endWindow();

  Clock& clock_;
  BlockStore& store_;
  const size_t batchMin_, windowBlocks_;
  Cursor cursor_;
  std::vector<Place> small_;  // A heap, with the nearest block on top.
  std::optional<BlockId> large_;
  uint32_t shortBatches_ = 0;
  uint64_t seeks_ = 0;
  bool isAtEnd_ = false;
};

}  // namespace dfs
