#pragma once
// Keeps a digest of each range of block ids that has blocks: the XOR of the blocks' fingerprints,
// for every range size in kRangeBits (C15). Changes are collected in memory, so that a write reads
// no page for them, and reach the table at a checkpoint.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/index_kv.h"

namespace dfs::block {

class DigestTable {
 public:
  explicit DigestTable(IndexKv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(DigestTable);

  void toggle(BlockId block, const BlockRecord& record);
  // Adds the block's fingerprint, or removes it again. Only a record of format 5 counts.
  Task<RangeDigests> partsOf(BlockId first, size_t level);
  // Returns the digests of the subranges of a range of size kRangeBits[level].
  Task<void> store();
  void storeNow();  // May block on the disk.

 private:
  void storeRange(BlockId first);

  IndexKv& kv_;
  RangeDigests pending_;  // Keyed by the ranges of the smallest size.
};

uint64_t unsureDigestOf(BlockId range, uint64_t since);
// Returns the digest that replaces a range's own while the range has an uncertain block.

inline BlockId rangeOf(BlockId block, uint8_t bits) {
  return BlockId(block.value >> bits << bits);
}

}  // namespace dfs::block
