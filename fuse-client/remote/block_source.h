#pragma once
// Where reads of file contents get their blocks: the stores, or the disk cache in front of them.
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
  // Shorter than asked for: never written beyond. NO_BLOCK: no serving member has it (C9). IO: every
  // copy is bad, or the session ended. The result may own an RPC message: free it on the loop's thread.

  virtual kj::Promise<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<BlockRange> blocks,
                                                                uint64_t viewMin) = 0;
  // From their beginning, kReadBytesMax together, each store asked once. Empty: ask for that one by read().
  virtual void connectForSmallReads(ChainId chain) = 0;
  // Begins to connect to those of its members that readSmall() would ask.

 protected:
  ~BlockSource() = default;
};

}  // namespace dfs
