#pragma once
// Has the blocks deleted that a store holds and nobody names (R3), once two rounds of the scan in a
// row have seen them. The command that deletes them checks each again.
//
// Thread: the loop's. Owner: BlockScan; what it is given outlives it.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

class OrphanFinder final : public BlockVisitor {
 public:
  OrphanFinder(Clock& clock, BlockDeletion& cluster) : clock_(clock), cluster_(cluster) {}
  KJ_DISALLOW_COPY(OrphanFinder);

  kj::Promise<void> visit(const ScanPage& page) override { return examine(page); }
  void finish(ChainId chain) override;

 private:
  using Suspects = std::map<ChainId, std::vector<BlockId>>;  // each in order

  Task<void> examine(const ScanPage& page);

  Clock& clock_;
  BlockDeletion& cluster_;
  Suspects previous_, current_;  // bounded; a later round finds what does not fit
  size_t count_ = 0;             // in both
};

}  // namespace dfs
