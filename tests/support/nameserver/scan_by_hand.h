#pragma once
// Lets tests pass a visitor the pages that the block scan would pass it, without any stores.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

inline ScanPage wholeChain(Kv& kv, ChainId chain) {
  ScanPage page{chain};
  for (auto& use : blockUses(kv, {}, UINT32_MAX)) {
    if (use.block.chain() == chain) page.blocks.push_back({use.block, {{use}}});
  }
  return page;
}

inline size_t scanRequested(BlockVisitor& visitor, Kv& kv, kj::WaitScope& scope) {
  // Scans only the chains that the visitor requests, and shows each page twice, as after a failure.
  // Returns the number of chains.
  ScanRequests requests;
  visitor.request(requests);
  requests.changed.merge(requests.watched);
  for (auto chain : requests.changed) {
    visitor.begin(chain);
    auto page = wholeChain(kv, chain);
    visitor.visit(page).wait(scope);
    visitor.visit(page).wait(scope);
    visitor.finish(chain);
  }
  return requests.changed.size();
}

}  // namespace dfs
