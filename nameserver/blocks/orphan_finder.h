#pragma once
// Requests the deletion of blocks that a store holds but that no metadata references (R3), once two
// rounds of the scan in a row have seen them. The command that deletes them checks each again.
//
// Thread: the loop's. Owner: BlockScan; the constructor's arguments outlive it.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

class OrphanFinder final : public BlockVisitor {
 public:
  OrphanFinder(Clock& clock, BlockDeletion& cluster) : clock_(clock), cluster_(cluster) {}
  KJ_DISALLOW_COPY(OrphanFinder);

  kj::Promise<void> visit(const ScanPage& page) override { return examine(page); }
  void finish(ChainId chain) override;

 private:
  using Suspects = std::map<ChainId, std::vector<BlockId>>;  // Each list is sorted.

  Task<void> examine(const ScanPage& page);

  Clock& clock_;
  BlockDeletion& cluster_;
  Suspects previous_, current_;
  // The unreferenced blocks that the previous round and this one have seen. Their number is
  // bounded; a later round finds what does not fit.

  size_t count_ = 0;  // The number of blocks in both.
};

}  // namespace dfs
