#pragma once
// Reads units from their places or the write-back cache, and verifies them (B1).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/store_parts.h"

namespace dfs::block {

struct UnitBuffer {
  // Room for a run of units.
  explicit UnitBuffer(UnitRun units);
  explicit UnitBuffer(const UnitSet& units);  // from the first to the last. REQUIRES: there is one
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
  Task<Errno> verify(BlockId block, UnitSet skipped);  // both as in BlockStore

  Task<Outcome<UnitSet>> readUnits(Layout layout, UnitSet units, std::vector<uint64_t> sums,
                                   UnitBuffer& into, From source = From::ANYWHERE);
  // Returns those that are lost or unreadable, or fail their sums. The rest of the buffer, which outlives the call, is undefined. IO.

 private:
  Task<Outcome<BlockContents>> readStable(BlockId block, BlockSpan span, UnitSet skipped,
                                          From source);
  Task<UnitSet> findUnreadable(uint64_t slot, UnitSet units, UnitBuffer& into, From source);

  StoreParts& parts_;
};

}  // namespace dfs::block
