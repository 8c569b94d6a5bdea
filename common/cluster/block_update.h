#pragma once
// One atomic change of a block, as clients and stores describe it, and its form on the wire.
// schema::Update explains the fields.
//
// Thread: any; a value. It does not own its data.

#include "common/base/ids.h"
#include "common/base/outcome.h"
#include "common/base/unit_set.h"

#include <rpc-schema/storage.capnp.h>

#include <algorithm>
#include <vector>

namespace dfs {

struct BlockUpdate {
  // The first group of fields is the update's shape, which suffices to reserve space for it.
  BlockId block = {};
  std::vector<BlockSpan> spans = {};  // Where the data goes: ascending, disjoint and not empty.
  uint32_t clearFrom = kBlockBytes;
  BlockId base = {};
  BlockSpan hole = {};
  BlockSpan allocate = {};

  kj::ArrayPtr<const kj::byte> data = {};  // The bytes of all spans, at most kWriteBytesMax.
  uint32_t validEnd = 0;                   // Only the chain's head uses this.
  bool sync = false;
  bool punch = false;
  bool background = false;

  static BlockUpdate write(uint32_t offset, kj::ArrayPtr<const kj::byte> data, bool punch = false) {
    return {.spans = {{offset, static_cast<uint32_t>(data.size())}}, .data = data, .punch = punch};
  }
  uint32_t end() const { return std::max(spans.empty() ? 0 : spans.back().end(), allocate.end()); }
  // Returns the length that the block has at least after the update.

  bool overwrites(uint32_t length) const {
    return !spans.empty() && spans[0].offset == 0 && spans[0].bytes >= length;
  }
  bool isPlain() const {
    // A plain update writes a single span.
    return spans.size() == 1 && !hasBase() && hole.bytes == 0 && allocate.bytes == 0;
  }
  bool hasBase() const { return base != BlockId(); }

  Errno checkShape() const;  // Fails with INVAL or TOO_LARGE.
};

enum class UpdateFields { PLAIN, ALL };
// Says which fields count in an RPC. The others are ignored.

BlockUpdate shapeFromWire(schema::Update::Reader r, size_t dataBytes, UpdateFields fields);
BlockUpdate fromWire(schema::Update::Reader r, UpdateFields fields);
// The result's data points into `r`. Neither of these two functions validates the update.

void shapeToWire(const BlockUpdate& update, schema::Update::Builder b);
// Unless the update is plain, the receiver can read its shape without having the data.

enum class UpdateHop { TO_HEAD, TO_SUCCESSOR };

void toWire(const BlockUpdate& update, kj::ArrayPtr<const uint64_t> sums, RequestId request,
            uint64_t windowFrom, UpdateHop hop, schema::Update::Builder b);

}  // namespace dfs
