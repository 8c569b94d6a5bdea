#pragma once
// What a client asks the stores to do to one block, atomically. schema::Update explains the fields.
//
// Thread: any; a value. It does not own its data.

#include "common/base/ids.h"
#include "common/base/unit_set.h"

#include <algorithm>
#include <vector>

namespace dfs {

struct BlockUpdate {
  // What changes.
  std::vector<BlockSpan> spans = {};       // ascending, disjoint, none empty
  kj::ArrayPtr<const kj::byte> data = {};  // of all spans; at most kWriteBytesMax
  bool punch = false;
  BlockSpan hole = {};
  BlockSpan allocate = {};

  // Where and how: set by whoever chooses the block.
  BlockId block = {};
  BlockId base = {};
  uint32_t clearFrom = kBlockBytes;
  uint32_t validEnd = 0;
  bool sync = false;

  static BlockUpdate write(uint32_t offset, kj::ArrayPtr<const kj::byte> data, bool punch = false) {
    return {{{offset, static_cast<uint32_t>(data.size())}}, data, punch};
  }
  uint32_t end() const { return std::max(spans.empty() ? 0 : spans.back().end(), allocate.end()); }
  // The block is at least this long afterwards.
  bool overwrites(uint32_t length) const {
    return !spans.empty() && spans[0].offset == 0 && spans[0].bytes >= length;
  }
  bool isPlain() const {
    // Daemons of every release understand it.
    return spans.size() == 1 && base.value == 0 && hole.bytes == 0 && allocate.bytes == 0;
  }
};

}  // namespace dfs
