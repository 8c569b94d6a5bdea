#pragma once
// The checksums of units as formats up to 4 keep them: in the index, in groups. A group that is damaged has kUnknownSum for each unit.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/block_sums.h"

namespace dfs::block {

class SumGroups {
 public:
  explicit SumGroups(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(SumGroups);

  std::vector<uint64_t> get(BlockId block, const UnitSet& units) const;  // ascending
  BlockSums load(BlockId block, const BlockRecord& record, UnitSet units) const;
  // Only those of these units. One that is missing although the record says that there is data becomes kUnknownSum.
  void change(BlockId block, const UnitSet& cleared, const UnitSet& changed,
              const std::vector<uint64_t>& sums);  // as in Intent

 private:
  Group group(BlockId block, uint32_t number) const;

  Kv& kv_;
};

}  // namespace dfs::block
