#pragma once
// The checksums of units as formats up to 4 keep them: in the index, in groups. A group that is
// damaged has kUnknownSum for each unit.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/block_sums.h"

namespace dfs::block {

class SumGroups {
 public:
  explicit SumGroups(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(SumGroups);

  std::vector<uint64_t> get(BlockId block, const UnitSet& units) const;
  // In ascending order of units.
  BlockSums load(BlockId block, const BlockRecord& record, UnitSet units) const;
  // Loads only the checksums of these units. A checksum that is missing although the record says
  // that the unit has data becomes kUnknownSum.
  void change(BlockId block, const UnitSet& cleared, const UnitSet& changed,
              const std::vector<uint64_t>& sums);
  // The parameters are like the fields of Intent.

 private:
  Group group(BlockId block, uint32_t number) const;

  Kv& kv_;
};

}  // namespace dfs::block
