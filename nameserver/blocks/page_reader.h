#pragma once
// Reads one page of the block scan: joins the block map entries that use a range of a chain's
// blocks with what the chain's members report of that range.
//
// A store lists its blocks across chains, so the rest of its answer serves the following pages.
//
// Thread: the loop's. Owner: BlockScanner; the constructor's arguments outlive it. Only one read
// may run at a time.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

class PageReader {
 public:
  PageReader(Env& env, Kv& kv, StoreAccess& cluster) : env_(env), kv_(kv), cluster_(cluster) {}
  KJ_DISALLOW_COPY(PageReader);

  struct Request {
    BlockUse after;  // The page begins after this use, whose block id gives the chain.
    std::vector<ChainReplica> replicas;  // Not empty, with the head first.
    uint32_t usesMax = 0;
    // The page has fewer uses if reading the metadata takes more than a few ms.

    bool findsUnused = false;
  };
  struct Result {
    ScanPage page;

    std::optional<BlockUse> next = {};
    // The `after` of the next page. Unset at the end of the chain.
  };
  Task<Result> read(Request request);  // Throws if a store does not answer.
  void forgetInventories() { inventories_.clear(); }

 private:
  struct Listed {
    BlockId above, upTo;  // The store had no other blocks in this range.
    std::vector<BlockId> blocks;
  };

  Task<BlockId> listAbove(NodeId node, BlockId above, uint32_t blocksMax);
  // Lists the store's blocks, and returns the id up to which the list is complete.
  Result readUses(const Request& request, BlockId upTo);
  std::vector<BlockId> findUnused(const Request& request, const Result& result);

  Env& env_;
  Kv& kv_;
  StoreAccess& cluster_;
  std::map<NodeId, Listed> inventories_;
};

}  // namespace dfs
