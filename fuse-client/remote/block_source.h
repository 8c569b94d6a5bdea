#pragma once
// The interface through which reads of file contents get their blocks: from the stores, or from the
// disk cache in front of them.
//
// Thread: the loop's.

#include "common/base/ids.h"
#include "common/base/outcome.h"

#include <kj/async.h>

#include <cstdint>
#include <vector>

namespace dfs {

struct BlockRange {
  BlockId block;
  uint32_t offset = 0;
  uint32_t bytes = 0;
  uint32_t end() const { return offset + bytes; }
};

class BlockSource {
 public:
  virtual kj::Promise<Outcome<kj::Array<kj::byte>>> read(BlockId block, uint32_t offset,
                                                         uint32_t bytes, uint64_t viewMin) = 0;
  // A result that is shorter than requested means that the block was never written beyond it. Fails
  // with NO_BLOCK if no serving member has the block (C9), and with IO if every replica is bad or
  // the session has ended. The result may own an RPC message, so free it on the loop's thread.

  virtual kj::Promise<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<BlockRange> blocks,
                                                                uint64_t viewMin) = 0;
  // Reads several blocks from their beginning, at most kReadBytesMax in all, with one call to each
  // store. If a block's result is empty, fetch that block with read().
  virtual void connectForSmallReads(ChainId chain) = 0;
  // Begins to connect to the chain's members that readSmall() would ask.

 protected:
  ~BlockSource() = default;
};

}  // namespace dfs
