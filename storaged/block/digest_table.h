#pragma once
// The digest of each range of ids that has blocks: the XOR of their fingerprints, for every size in kRangeBits (C15). Changes are collected
// in memory, so that a write reads no page for them, and reach the table at a checkpoint.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/index_kv.h"

namespace dfs::block {

class DigestTable {
 public:
  explicit DigestTable(IndexKv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(DigestTable);

  void toggle(
      BlockId block,
      const BlockRecord& record);  // adds it, or takes it out again; only one of format 5 counts
  Task<RangeDigests> partsOf(BlockId first, size_t level);  // of a range of kRangeBits[level]
  Task<void> store();
  void storeNow();  // may wait for the disk

 private:
  void storeRange(BlockId first);

  IndexKv& kv_;
  RangeDigests pending_;  // by the smallest ranges
};

uint64_t unsureDigestOf(BlockId range,
                        uint64_t since);  // in place of its own, while it has an uncertain block

inline BlockId rangeOf(BlockId block, uint8_t bits) {
  return BlockId(block.value >> bits << bits);
}

}  // namespace dfs::block
