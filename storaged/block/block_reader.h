#pragma once
// Reads units from their places or the write-back cache, and verifies them (B1).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/store_parts.h"

namespace dfs::block {

struct UnitBuffer {
  // Memory for a run of units.
  explicit UnitBuffer(UnitRun units);
  explicit UnitBuffer(const UnitSet& units);
  // Covers the units from the first to the last. REQUIRES: `units` is not empty.
  kj::ArrayPtr<kj::byte> at(UnitRun units);
  kj::ArrayPtr<kj::byte> at(uint32_t unit) { return at({unit, unit + 1}); }

  UnitRun run;
  kj::Array<kj::byte> bytes;
};

class BlockReader {
 public:
  using From = Segments::From;
  explicit BlockReader(StoreParts& parts) : parts_(parts) {}
  KJ_DISALLOW_COPY(BlockReader);

  Task<Outcome<BlockContents>> read(BlockId block, uint32_t offset, uint32_t bytes);
  Task<Errno> verify(BlockId block, UnitSet skipped);  // See BlockStore for both of these.

  Task<Outcome<UnitSet>> readUnits(Layout layout, UnitSet units, std::vector<uint64_t> sums,
                                   UnitBuffer& into, From source = From::ANYWHERE);
  // Returns the units that are lost or unreadable, or fail their checksums. Only the requested
  // units of the buffer are defined afterwards. The buffer outlives the call.
  // Errors: IO.

 private:
  Task<Outcome<BlockContents>> readStable(BlockId block, BlockSpan span, UnitSet skipped,
                                          From source);
  Task<UnitSet> findUnreadable(uint64_t slot, UnitSet units, UnitBuffer& into, From source);

  StoreParts& parts_;
};

}  // namespace dfs::block
