#pragma once
// Reads one page of the block scan: joins the rows that use a range of a chain's blocks with what
// the chain's members report of that range.
//
// A store lists its blocks across chains, so the rest of its answer serves the following pages.
//
// Thread: the loop's. Owner: BlockScanner; what it is given outlives it. One read at a time.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

class PageReader {
 public:
  PageReader(Env& env, Kv& kv, StoreAccess& cluster) : env_(env), kv_(kv), cluster_(cluster) {}
  KJ_DISALLOW_COPY(PageReader);

  struct Request {
    BlockUse after;                      // its block names the chain
    std::vector<ChainReplica> replicas;  // the head first; not empty
    uint32_t usesMax = 0;  // there are fewer if reading the metadata takes more than a few ms
    bool findsUnused = false;
  };
  struct Result {
    ScanPage page;
    std::optional<BlockUse> next = {};  // `after` of the next page; none: the chain has ended
  };
  Task<Result> read(Request request);  // throws if a store does not answer
  void forgetInventories() { inventories_.clear(); }

 private:
  struct Listed {
    BlockId above, upTo;  // the store had no other blocks in this range
    std::vector<BlockId> blocks;
  };

  Task<BlockId> listAbove(NodeId node, BlockId above, uint32_t blocksMax);  // how far that reaches
  Result readUses(const Request& request, BlockId upTo);
  std::vector<BlockId> findUnused(const Request& request, const Result& result);

  Env& env_;
  Kv& kv_;
  StoreAccess& cluster_;
  std::map<NodeId, Listed> inventories_;
};

}  // namespace dfs
